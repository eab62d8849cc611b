package host_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/hosttest"
	"github.com/snakepit-go/snakepit/internal/sandbox"
)

// dataLink is a link in sandbox_read that is switched from one version of the data to the next.
type dataLink struct {
	t       *testing.T
	path    string
	version atomic.Int64
	bound   sync.Map // the version that each worker has found at its start
}

func newDataLink(t *testing.T) *dataLink {
	t.Helper()
	d := &dataLink{t: t, path: filepath.Join(t.TempDir(), "current")}
	d.switchOn()
	return d
}

func (d *dataLink) switchOn() {
	next := filepath.Join(filepath.Dir(d.path), strconv.FormatInt(d.version.Load()+1, 10))
	if err := errors.Join(os.Mkdir(next, 0o700), os.Symlink(next, d.path+".new"), os.Rename(d.path+".new", d.path)); err != nil {
		d.t.Error(err)
	}
	d.version.Add(1)
}

func (d *dataLink) pool(start time.Duration) func(*host.Config, *hosttest.Launcher) {
	return func(c *host.Config, l *hosttest.Launcher) {
		c.Pools[0].Settings.PerSession, c.Pools[0].Spares = true, 2
		c.Pools[0].Settings.Sandbox = sandbox.Policy{Read: []string{d.path}}.String()
		l.OnLaunch = func(_ context.Context, spec host.Spec, _ int) error {
			d.bound.Store(spec.Worker, d.version.Load())
			time.Sleep(start)
			return nil
		}
	}
}

func (d *dataLink) versionOf(worker host.WorkerID) int64 {
	found, _ := d.bound.Load(worker)
	version, _ := found.(int64)
	return version
}

func TestWaitingWorkersAreReplacedWithAReadablePathAndSessionsKeepTheirs(t *testing.T) {
	d := newDataLink(t)
	inBubble(t, d.pool(50*time.Millisecond), func(r *rig) {
		ann := r.ranOn(host.Request{Session: "ann"})
		time.Sleep(time.Minute)
		d.switchOn()
		time.Sleep(time.Minute)
		live := r.launcher.Live()
		for _, w := range live {
			if w.Spec.Worker != ann && d.versionOf(w.Spec.Worker) != 2 {
				r.Errorf("worker %s waits with the old data", w.Spec.Worker)
			}
		}
		if len(live) != 5 || r.ranOn(host.Request{Session: "ann"}) != ann {
			r.Errorf("%d workers live, or the session has lost its own", len(live))
		}
		launches := r.launcher.Launches()
		if err := os.Remove(d.path); err != nil {
			r.Fatal(err)
		}
		time.Sleep(time.Minute)
		if r.launcher.Launches() != launches {
			r.Error("workers were replaced for a path that is missing")
		}
	})
}

func TestNoCallGetsASandboxFromBeforeItCame(t *testing.T) {
	t.Parallel()
	const calls, start = 40, 350 * time.Millisecond
	for _, every := range []time.Duration{start / 4, 5 * start} {
		d := newDataLink(t)
		inBubbleNow(t, d.pool(start), func(r *rig) {
			r.ready()
			var ended atomic.Int64
			call := func(i int, least int64) {
				defer ended.Add(1)
				worker := r.ranOn(host.Request{Session: host.SessionID(fmt.Sprint("s", i)), Caller: strconv.Itoa(i % 3)})
				if got := d.versionOf(worker); got < least {
					r.Errorf("every %s: call %d got version %d, want at least %d", every, i, got, least)
				}
			}
			reloaded := make(chan error, 1)
			for i := 0; ended.Load() < calls; i++ {
				d.switchOn()
				if i < calls {
					go call(i, d.version.Load())
				}
				if i == calls/2 {
					go func() { reloaded <- r.Reload(r.Context(), "ml", host.ReloadOptions{}) }()
				}
				time.Sleep(every)
			}
			if err := <-reloaded; err != nil {
				r.Error(err)
			}
		})
	}
}

func TestPoolGetsReadyAndRestsWhileAPathIsReplacedAllTheTime(t *testing.T) {
	const start = 1500 * time.Millisecond
	d := newDataLink(t)
	inBubble(t, d.pool(start), func(r *rig) {
		var switching sync.WaitGroup
		switching.Go(func() {
			for range 200 {
				time.Sleep(300 * time.Millisecond)
				d.switchOn()
			}
		})
		if took := r.ready(); took > 3*start {
			r.Errorf("the pool was ready after %s", took)
		}
		if took := timed(func() { r.ranOn(host.Request{}) }); took > 2*start {
			r.Errorf("a call has waited for %s", took)
		}
		switching.Wait()
		if launches := r.launcher.Launches(); launches > 25 {
			r.Errorf("%d workers were started in a minute, for one call", launches)
		}
	})
}
