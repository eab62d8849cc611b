package host_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (r *rig) wantSessions(n int) {
	r.Helper()
	synctest.Wait()
	if list, err := r.Sessions(r.Context()); err != nil || len(list) != n {
		r.Errorf("sessions %+v, %v; want %d", list, err, n)
	}
}

func TestTerminatedSessionEndsAtOnceWithItsCalls(t *testing.T) {
	inBubble(t, nil, func(r *rig) {
		runs := r.start(r.Context(), driver.Request{Tool: "busy", Session: "s"})
		waits := r.start(r.Context(), driver.Request{Tool: "echo", Session: "s"})
		other := r.start(r.Context(), driver.Request{Tool: "work", Session: "t"})
		took := timed(func() {
			if err := r.TerminateSession(r.Context(), "s"); err != nil {
				r.Error(err)
			}
			r.wantRan(r.wantReason(<-runs, errdefs.Cancelled), true)
			r.wantRan(r.wantReason(<-waits, errdefs.Cancelled), false)
		})
		if took != 0 {
			r.Errorf("took %s", took)
		}
		r.wantSessions(1)
		if err := <-other; err != nil {
			r.Errorf("a call of another session: %v", err)
		}
		r.must(driver.Request{Tool: "echo", Session: "s"}) // the id can be used again
		r.wantSessions(2)
	})
}

func TestTerminatedSessionLeavesTheQueueForAWorker(t *testing.T) {
	inBubble(t, one, func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "s"})
		other := r.open(driver.Request{Tool: "busy"})
		defer other.Close()
		waits := r.start(r.Context(), driver.Request{Tool: "echo", Session: "s"})
		if err := r.TerminateSession(r.Context(), "s"); err != nil {
			r.Error(err)
		}
		r.wantRan(r.wantReason(<-waits, errdefs.Cancelled), false)
		r.wantSessions(0)
	})
}

func TestStuckSessionIsTerminatedThoughItsCallerLeaves(t *testing.T) {
	inBubble(t, one, func(r *rig) {
		stuck := r.start(r.Context(), driver.Request{Tool: "stuck", Session: "s", Affinity: driver.AffinityStrictQueue})
		ctx, cancel := context.WithTimeout(r.Context(), time.Millisecond)
		defer cancel()
		r.wantReason(r.TerminateSession(ctx, "s"), errdefs.Deadline)
		r.wantRan(r.wantReason(<-stuck, errdefs.Cancelled), true)
		time.Sleep(10 * time.Second) // cancel_grace and neighbour_grace have passed
		r.wantSessions(0)
		r.must(driver.Request{Tool: "echo", Session: "s"})
	})
}

func TestSessionThatCannotBeTerminatedGoesOn(t *testing.T) {
	s := newSpy()
	inBubble(t, withRegistry(s), func(r *rig) {
		first := r.open(driver.Request{Tool: "echo", Session: "s"})
		_, _ = first.Recv(r.Context())
		s.failing(errdefs.New(errdefs.DiskFull, "no room"))
		r.wantReason(r.TerminateSession(r.Context(), "s"), errdefs.DiskFull)
		s.failing(nil)
		again := r.open(driver.Request{Tool: "echo", Session: "s", MustExist: true})
		defer again.Close()
		if again.Worker() != first.Worker() {
			r.Errorf("the session's home was %s and is %s", first.Worker(), again.Worker())
		}
	})
}

func TestSessionClosedByItsOwnCallEndsAfterIt(t *testing.T) {
	t.Parallel()
	ends := map[string]func(*rig, context.Context) error{
		"close":     func(r *rig, ctx context.Context) error { return r.CloseSession(ctx, "s") },
		"terminate": func(r *rig, ctx context.Context) error { return r.TerminateSession(ctx, "s") },
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			inBubble(t, nil, func(r *rig) {
				ended := make(chan error, 1) // a terminated call may return before its host tool
				r.offer("logout", true, func(ctx context.Context, _ []byte) ([]byte, error) {
					err := end(r, ctx)
					ended <- err
					return nil, err
				})
				took := timed(func() { _, _ = r.do(r.Context(), driver.Request{Tool: "ask", Payload: []byte("logout"), Session: "s"}) })
				if failed := <-ended; failed != nil || took != 0 {
					r.Errorf("%v after %s", failed, took)
				}
				r.wantSessions(0)
			})
		})
	}
}

func TestSessionClosedByItsOwnCallEndsHoweverLongThatRuns(t *testing.T) {
	change := func(c *host.Config, _ *drivertest.Launcher) {
		c.Pools[0].QueueTimeout = time.Second
		c.CallTimeout = 3 * time.Second
	}
	inBubble(t, change, func(r *rig) {
		r.offer("logout", true, func(ctx context.Context, _ []byte) ([]byte, error) {
			err := r.CloseSession(ctx, "s")
			time.Sleep(10 * time.Second)
			return nil, err
		})
		ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
		defer cancel()
		if _, err := r.do(ctx, driver.Request{Tool: "ask", Payload: []byte("logout"), Session: "s"}); err != nil {
			r.Error(err)
		}
		time.Sleep(time.Second)
		r.wantSessions(0)
	})
}

func TestSessionOfAnotherNodeIsTerminatedThere(t *testing.T) {
	bubbleOf(t, 2, nil, func(n *nodes) {
		n.opened("s", "n1")
		runs := n.rigs["n1"].start(n.Context(), driver.Request{Tool: "busy", Session: "s"})
		if err := n.rigs["n2"].TerminateSession(n.Context(), "s"); err != nil {
			n.Error(err)
		}
		n.rigs["n1"].wantRan(n.rigs["n1"].wantReason(<-runs, errdefs.Cancelled), true)
		n.rigs["n1"].fails(driver.Request{Tool: "echo", Session: "s", MustExist: true}, errdefs.SessionNotFound)
	})
}

func TestIdOfATerminatedSessionIsFreeAtOnceThoughItsHomeIsStillTold(t *testing.T) {
	change := func(_ *host.Config, l *drivertest.Launcher) {
		l.Hooks = map[string]func(context.Context, *drivertest.Call) ([]byte, error){"session_close": takes(time.Second)}
	}
	inBubble(t, change, func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "s"})
		if err := r.TerminateSession(r.Context(), "s"); err != nil {
			r.Error(err)
		}
		r.must(driver.Request{Tool: "echo", Session: "s"})
		r.wantSessions(1)
	})
}

func TestSessionIsTerminatedHoweverLongItsCallsGoOn(t *testing.T) {
	change := func(c *host.Config, _ *drivertest.Launcher) {
		one(c, nil)
		c.CallTimeout = time.Second
		c.Pools[0].CancelGrace = 10 * time.Second
	}
	inBubble(t, change, func(r *rig) {
		call := r.open(driver.Request{Tool: "stuck", Session: "s"})
		defer call.Close()
		r.wantReason(r.TerminateSession(r.Context(), "s"), errdefs.Deadline)
		r.fails(driver.Request{Tool: "echo", Session: "s"}, errdefs.Cancelled)
		time.Sleep(20 * time.Second)
		r.wantSessions(0)
		r.must(driver.Request{Tool: "echo", Session: "s"})
	})
}
