package host_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// slowBinds is a registry whose writes of a home take a second, also when their caller has left.
type slowBinds struct{ *registry.Local }

func (r slowBinds) BindSession(ctx context.Context, id driver.SessionID, home driver.WorkerID, from uint64) (driver.Session, error) {
	var record driver.Session
	var err error
	written := make(chan struct{})
	time.AfterFunc(time.Second, func() {
		defer close(written)
		record, err = r.Local.BindSession(context.WithoutCancel(ctx), id, home, from)
	})
	select {
	case <-written:
		return record, err
	case <-ctx.Done():
		return driver.Session{}, errdefs.Ended(ctx, "while the write was under way")
	}
}

func TestSessionCanBeCopiedAfterACallHasLeftTheWriteOfItsHome(t *testing.T) {
	change := func(c *host.Config, _ *drivertest.Launcher) {
		c.Registry = slowBinds{registry.NewLocal(0)}
	}
	inBubble(t, change, func(r *rig) {
		r.launcher.Worker(r.opened(driver.Request{Session: "ann"})).Crash()
		time.Sleep(2 * time.Second)
		ctx, cancel := context.WithTimeout(r.Context(), time.Second/2)
		defer cancel()
		if err := <-r.start(ctx, driver.Request{Tool: "echo", Session: "ann"}); errdefs.ReasonOf(err) != errdefs.Deadline {
			t.Fatalf("the call gives %v", err)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if err := r.CopySession(r.Context(), "ann", "ann-2"); err != nil {
			t.Error(err)
		}
	})
}

// slowOpens is a registry whose callers learn only after a second that they have opened a session.
type slowOpens struct{ *registry.Local }

func (r slowOpens) OpenSession(ctx context.Context, s driver.Session) (driver.Session, error) {
	record, err := r.Local.OpenSession(ctx, s)
	if !pool.Sleep(ctx, time.Second) {
		return driver.Session{}, errdefs.Ended(ctx, "while the write was under way")
	}
	return record, err
}

func TestSessionWhoseFirstCallHasLeftItsOpeningGetsTheOpenHook(t *testing.T) {
	d := &diary{}
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.hooked("open", "restore")(c, l)
		c.Registry = slowOpens{registry.NewLocal(0)}
	}
	inBubble(t, change, func(r *rig) {
		r.ready()
		ctx, cancel := context.WithTimeout(r.Context(), time.Second/2)
		defer cancel()
		if err := <-r.start(ctx, driver.Request{Tool: "noted", Session: "s"}); errdefs.ReasonOf(err) != errdefs.Deadline {
			t.Fatalf("the call gives %v", err)
		}
		r.must(driver.Request{Tool: "noted", Session: "s"})
		d.want(r, "open s", "noted s")
	})
}
