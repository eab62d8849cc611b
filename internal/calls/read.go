package calls

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Reader gives progress reports and chunks, and then a result, as host.Call and driver.Running do.
type Reader interface {
	Recv(context.Context) (driver.Message, error)
}

// ReadEach passes every message of a call to take, and the result as the last. It returns the call's
// error, or the first error of take. A message is only read when take has returned for the one
// before, so a slow take paces the tool. ReadEach doesn't close the call.
func ReadEach(ctx context.Context, c Reader, take func(driver.Message) error) error {
	for {
		m, err := c.Recv(ctx)
		if err != nil {
			return err
		}
		if err := take(m); err != nil {
			return err
		}
		if m.Last {
			return nil
		}
	}
}

// ReadResult returns the last message of a call. It drops chunks, and passes progress reports to
// onProgress unless that is nil.
func ReadResult(ctx context.Context, c Reader, onProgress func(driver.Progress)) (driver.Message, error) {
	var last driver.Message
	err := ReadEach(ctx, c, func(m driver.Message) error {
		switch {
		case m.Last:
			last = m
		case m.Progress != nil && onProgress != nil:
			onProgress(*m.Progress)
		}
		return nil
	})
	return last, err
}
