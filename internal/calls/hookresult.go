package calls

import (
	"context"
	"errors"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ReadHookResult returns the result of a session hook. When ctx ends first, it cancels the run, which may go on for a while.
func ReadHookResult(ctx context.Context, run driver.Running) ([]byte, error) {
	m, err := ReadResult(ctx, run, nil)
	if err != nil {
		var own *errdefs.Error
		if errdefs.FromContext(err) && !errors.As(err, &own) {
			err = errdefs.Ended(ctx, "while the hook ran")
		}
		run.Cancel(err)
		return nil, err
	}
	return m.Payload, nil
}
