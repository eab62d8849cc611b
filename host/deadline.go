package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// deadlines are the deadlines of calls whose context has none.
type deadlines struct {
	call, stream deadline
}

// deadline is a timeout with the name and the error that say which knob it comes from.
type deadline struct {
	after time.Duration
	knob  string
	name  string
	cause error
}

func newDeadlines(cfg Config) deadlines {
	return deadlines{call: newDeadline("call_timeout", cfg.CallTimeout), stream: newDeadline("stream_timeout", cfg.StreamTimeout)}
}

func newDeadline(knob string, after time.Duration) deadline {
	name := knob + ", " + after.String() + ","
	return deadline{after, knob, name, errdefs.New(errdefs.Deadline, "%s passed", name)}
}

// of is the deadline of a call or of a stream.
func (d deadlines) of(stream bool) deadline {
	if stream {
		return d.stream
	}
	return d.call
}

// longestDeadline is the upper limit of call_timeout and stream_timeout.
const longestDeadline = 100 * 365 * 24 * time.Hour

// until returns ctx with a deadline, unless that is zero.
func until(ctx context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	if deadline.IsZero() {
		return ctx, func() {}
	}
	return context.WithDeadline(ctx, deadline)
}
