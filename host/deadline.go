package host

import (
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
	name  string
	cause error
}

func newDeadlines(cfg Config) deadlines {
	of := func(knob string, after time.Duration) deadline {
		name := knob + ", " + after.String() + ","
		return deadline{after, name, errdefs.New(errdefs.Deadline, "%s passed", name)}
	}
	return deadlines{call: of("call_timeout", cfg.CallTimeout), stream: of("stream_timeout", cfg.StreamTimeout)}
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
