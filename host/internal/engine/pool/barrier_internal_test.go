package pool

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// TestTaintCountsFromTheMomentAWorkerIsDead: a failed call may find the dead worker just
// before its seat does, and the seat launches the next one as soon as it's dead.
func TestTaintCountsFromTheMomentAWorkerIsDead(t *testing.T) {
	t.Parallel()
	cfg := Config{Name: "p", Command: driver.Command{Path: "fake"}, Barrier: Barrier{Taint: time.Minute}}.WithDefaults(time.Hour)
	var m *Member
	var empty time.Duration
	p := New(cfg, Env{Node: "n", Log: hclog.NewNullLogger(), Tell: func(e poolstatus.Event) {
		if e.Kind == poolstatus.EventWorkerDied {
			empty = m.pool.taintDelay(m) // what the seat asks at this moment
		}
	}})
	m = newMember(p, 0, "w")
	p.sit(m)
	p.markReady(m, live{})
	crash := errdefs.New(errdefs.WorkerCrashed, "it crashed")
	crash.Exit = &errdefs.Exit{Signal: "SIGSEGV"}
	p.markLost(m, crash)
	if empty != time.Minute {
		t.Errorf("the seat stays empty for %s, want a minute", empty)
	}
}
