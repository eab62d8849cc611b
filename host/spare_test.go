package host_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// startTime is how long the workers of these tests take to start.
const startTime = 3 * time.Second

// withSpare is one worker and a spare one, which start slowly.
func withSpare(c *host.Config, l *drivertest.Launcher) {
	manyDeaths(c, l)
	c.Pools[0].Spares = 1
	l.OnLaunch = func(context.Context, driver.Spec, int) error { time.Sleep(startTime); return nil }
}

// standing waits until the pool is as large as it should be, and gives its spare workers.
func (r *rig) standing() (spare []poolstatus.Worker) {
	r.Helper()
	time.Sleep(3 * startTime)
	synctest.Wait()
	for _, w := range r.Workers("ml") {
		if w.State == poolstatus.WorkerSpare {
			spare = append(spare, w)
		}
	}
	if s := r.settled(); s.Spare != len(spare) {
		r.Errorf("the pool has %d spare workers, and %d are listed", s.Spare, len(spare))
	}
	return spare
}

func TestSpareWorkerTakesThePlaceOfADeadOneAtOnce(t *testing.T) {
	inBubble(t, withSpare, func(r *rig) {
		for range 3 {
			spare := r.standing()
			if len(spare) != 1 || spare[0].Calls != 0 || spare[0].Process.PID == 0 {
				t.Fatalf("spare workers: %+v, want one without calls", spare)
			}
			r.must(driver.Request{Tool: "echo", Session: "s"})
			r.fails(driver.Request{Tool: "crash", Session: "s"}, errdefs.WorkerCrashed)
			if took := timed(func() { r.must(driver.Request{Tool: "echo", Session: "s"}) }); took > 0 {
				r.Errorf("the next answer took %s, want none of the start's %s", took, startTime)
			}
			if now := r.Workers("ml")[0]; now.ID != spare[0].ID || now.Sessions != 1 {
				r.Errorf("worker %s serves with %d sessions, want the spare one, %s", now.ID, now.Sessions, spare[0].ID)
			}
		}
	})
}

func TestSpareWorkersServeNoCallWhileTheyStandBy(t *testing.T) {
	inBubble(t, withSpare, func(r *rig) {
		spare := r.standing()[0]
		first := r.start(r.Context(), driver.Request{Tool: "work"})
		if took := timed(func() { r.must(driver.Request{Tool: "echo"}) }); took != time.Second {
			r.Errorf("the second call waited for %s, want the second that the first takes", took)
		}
		if err := <-first; err != nil {
			r.Error(err)
		}
		if s := r.settled(); s.Slots != 1 || s.Ready != 1 || s.Size != 1 {
			r.Errorf("status %+v counts the spare worker", s)
		}
		r.wantReason(r.KillWorker(r.Context(), spare.ID), errdefs.Conflict)
	})
}

func TestSpareWorkersFollowAReload(t *testing.T) {
	inBubble(t, withSpare, func(r *rig) {
		old := r.standing()[0]
		if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
			r.Fatal(err)
		}
		spare := r.standing()
		if len(spare) != 1 || spare[0].ID == old.ID {
			r.Errorf("after the reload the spare workers are %+v, want a new one", spare)
		}
		if w := r.launcher.Worker(old.ID); w.Err() != nil || !isClosed(w.Done()) {
			r.Errorf("the old one wasn't stopped: %v", w.Err())
		}
	})
}

func TestSpareWorkersThatCannotStartHoldNothingUp(t *testing.T) {
	change := func(c *host.Config, l *drivertest.Launcher) {
		withSpare(c, l)
		l.OnLaunch = func(_ context.Context, _ driver.Spec, n int) error {
			if n > 1 {
				return errdefs.New(errdefs.StartFailed, "there is no GPU left")
			}
			return nil
		}
	}
	inBubble(t, change, func(r *rig) {
		if spare := r.standing(); len(spare) != 0 {
			r.Errorf("spare workers %+v", spare)
		}
		r.must(driver.Request{Tool: "echo"})
		failed := r.events(poolstatus.EventStartFailed)
		if n := len(failed); n == 0 || n > 10 || !strings.Contains(failed[0].Detail, "there is no GPU left") {
			r.Errorf("%d events in %s: %+v", n, 3*startTime, failed)
		}
		if s := r.settled(); s.LastStartError != "" || s.Breaker.Failures != 0 {
			r.Errorf("the pool counts them as its own: %+v", s)
		}
	})
}

func TestSpareWorkerThatDiesIsReplaced(t *testing.T) {
	inBubble(t, withSpare, func(r *rig) {
		first := r.standing()[0]
		r.launcher.Worker(first.ID).Crash()
		if spare := r.standing(); len(spare) != 1 || spare[0].ID == first.ID {
			r.Errorf("spare workers %+v, want another one than %s", spare, first.ID)
		}
	})
}
