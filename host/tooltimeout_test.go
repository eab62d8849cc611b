package host_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// withTimeout gives every fake tool a timeout of its own.
func withTimeout(d time.Duration) func(*host.Config, *drivertest.Launcher) {
	return func(c *host.Config, l *drivertest.Launcher) {
		one(c, l)
		for i := range l.Tools {
			l.Tools[i].Timeout = d
		}
	}
}

func TestToolThatGoesOnBeyondItsOwnTimeoutIsReplaced(t *testing.T) {
	inBubble(t, withTimeout(5*time.Second), func(r *rig) {
		r.settled()
		var e *seen
		took := timed(func() { e = r.fails(driver.Request{Tool: "stuck"}, errdefs.Deadline) })
		if took < 5*time.Second || took > 6*time.Second {
			r.Errorf("the caller waited %s for a tool with a timeout of 5 s", took)
		}
		r.wantRan(e, true)
		if !strings.Contains(e.Message, "its own timeout of 5 s") || strings.Contains(e.Hint, "call_timeout") {
			r.Errorf("%+v doesn't say that it was the tool's own timeout", e)
		}
		if got := string(r.must(driver.Request{Tool: "echo", Payload: []byte("next")})); got != "next" {
			r.Errorf("the next worker answers %q", got)
		}
		if n := len(r.launcher.Workers()); n != 2 {
			r.Errorf("%d workers were launched, want the one that was killed and its successor", n)
		}
	})
}

func TestCallersDeadlineCountsWhenItIsSooner(t *testing.T) {
	inBubble(t, withTimeout(5*time.Second), func(r *rig) {
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		_, err := r.do(ctx, driver.Request{Tool: "busy"})
		if e := r.wantReason(err, errdefs.Deadline); strings.Contains(e.Message, "own timeout") {
			r.Errorf("%+v blames the tool's timeout", e)
		}
	})
}

func TestToolsTimeoutBeginsWithItsSlot(t *testing.T) {
	change := func(c *host.Config, l *drivertest.Launcher) {
		withTimeout(1500*time.Millisecond)(c, l)
		prefetching(1, 1)(c, l)
	}
	inBubble(t, change, func(r *rig) {
		first := r.start(r.Context(), driver.Request{Tool: "work"})
		behind := r.start(r.Context(), driver.Request{Tool: "work"})
		r.all([]<-chan error{first, behind})
	})
}
