package host_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// dataLink is a link in sandbox_read that is switched from one version of the data to the next.
type dataLink struct {
	t       *testing.T
	path    string
	isFile  bool // the versions are files, not folders
	version atomic.Int64
	bound   sync.Map // the version that each worker has found at its start
}

func newDataLink(t *testing.T) *dataLink {
	t.Helper()
	return newLink(t, false)
}

func newLink(t *testing.T, isFile bool) *dataLink {
	t.Helper()
	d := &dataLink{t: t, path: filepath.Join(t.TempDir(), "current"), isFile: isFile}
	d.switchOn()
	return d
}

func (d *dataLink) switchOn() {
	next := filepath.Join(filepath.Dir(d.path), strconv.FormatInt(d.version.Load()+1, 10))
	var err error
	if d.isFile {
		err = os.WriteFile(next, nil, 0o600)
	} else {
		err = os.Mkdir(next, 0o700)
	}
	if err := errors.Join(err, os.Symlink(next, d.path+".new"), os.Rename(d.path+".new", d.path)); err != nil {
		d.t.Error(err)
	}
	d.version.Add(1)
}

func (d *dataLink) pool(start time.Duration) func(*host.Config, *drivertest.Launcher) {
	return func(c *host.Config, l *drivertest.Launcher) {
		c.Pools[0].Settings.PerSession, c.Pools[0].Spares = true, 2
		c.Pools[0].Settings.Sandbox = sandbox.Policy{Read: []string{d.path}}.String()
		l.OnLaunch = func(_ context.Context, spec driver.Spec, _ int) error {
			target, _ := os.Readlink(d.path) // A missing link counts as version 0.
			version, _ := strconv.ParseInt(filepath.Base(target), 10, 64)
			d.bound.Store(spec.Worker, version)
			time.Sleep(start)
			return nil
		}
	}
}

// sharedPool is pool for workers that sessions share.
func (d *dataLink) sharedPool(start time.Duration) func(*host.Config, *drivertest.Launcher) {
	return func(c *host.Config, l *drivertest.Launcher) {
		d.pool(start)(c, l)
		c.Pools[0].Settings.PerSession, c.Pools[0].Spares = false, 0
	}
}

func (d *dataLink) versionOf(worker driver.WorkerID) int64 {
	found, _ := d.bound.Load(worker)
	version, _ := found.(int64)
	return version
}

func TestWaitingWorkersAreReplacedWithAReadablePathAndIdleSessionsKeepTheirs(t *testing.T) {
	d := newDataLink(t)
	inBubble(t, d.pool(50*time.Millisecond), func(r *rig) {
		ann := r.ranOn(driver.Request{Session: "ann"})
		time.Sleep(time.Minute)
		d.switchOn()
		time.Sleep(time.Minute)
		live := r.launcher.Live()
		for _, w := range live {
			if w.Spec.Worker != ann && d.versionOf(w.Spec.Worker) != 2 {
				r.Errorf("worker %s waits with the old data", w.Spec.Worker)
			}
		}
		if len(live) != 5 {
			r.Errorf("%d workers live", len(live))
		}
		launches := r.launcher.Launches()
		if err := os.Remove(d.path); err != nil {
			r.Fatal(err)
		}
		time.Sleep(time.Minute)
		r.fails(driver.Request{Tool: "echo", Session: "ann"}, errdefs.NoWorkers)
		if r.launcher.Launches() != launches {
			r.Error("workers were replaced for a path that is missing")
		}
		if e := r.fails(driver.Request{Tool: "echo", Session: "bob"}, errdefs.NoWorkers); !strings.Contains(e.Message, d.path) {
			r.Errorf("the missing path isn't named: %s", e.Message)
		}
		r.wantReason(r.CheckPool(r.Context(), "ml"), errdefs.NoWorkers)
		d.switchOn()
		r.ranOn(driver.Request{})
		if err := os.Remove(d.path); err != nil {
			r.Fatal(err)
		}
		time.AfterFunc(time.Second, d.switchOn)
		if got := d.versionOf(r.ranOn(driver.Request{Session: "bob"})); got != 4 {
			r.Errorf("a call that has waited for the path got version %d", got)
		}
	})
}

func TestNoCallGetsASandboxFromBeforeItCame(t *testing.T) {
	t.Parallel()
	const calls, start = 40, 350 * time.Millisecond
	for _, every := range []time.Duration{start / 4, 5 * start} {
		d := newLink(t, true)
		inBubbleNow(t, d.pool(start), func(r *rig) {
			r.ready()
			var ended atomic.Int64
			call := func(i int, least int64) {
				defer ended.Add(1)
				worker := r.ranOn(driver.Request{Session: driver.SessionID(fmt.Sprint("s", i)), Caller: strconv.Itoa(i % 3)})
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
	d := newLink(t, true)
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
		if took := timed(func() { r.ranOn(driver.Request{}) }); took > 2*start {
			r.Errorf("a call has waited for %s", took)
		}
		switching.Wait()
		if launches := r.launcher.Launches(); launches > 25 {
			r.Errorf("%d workers were started in a minute, for one call", launches)
		}
	})
}

// targetsLauncher launches workers that tell their targets.
type targetsLauncher struct {
	*drivertest.Launcher

	link    *dataLink
	passing int64 // the start during which the path is switched and put back, counted from 1; zero: each
	ended   atomic.Int64
}

type targetsWorker struct {
	driver.Worker

	targets sandbox.Targets
}

func (w targetsWorker) Description() driver.Description {
	d := w.Worker.Description()
	d.SandboxTargets = w.targets
	return d
}

func (l *targetsLauncher) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	view := sandbox.View{}.Look(spec.Settings.Sandbox)
	if view.Missing != nil {
		return nil, view.Missing
	}
	targets := view.Targets()
	w, err := l.Launcher.Launch(ctx, spec, serve)
	if l.ended.Add(1) == l.passing || l.passing == 0 {
		targets[l.link.path] = "0:0"
		l.link.bound.Store(spec.Worker, int64(-1))
	}
	return targetsWorker{w, targets}, err
}

func TestWorkerThatHasBoundAPassingTargetIsReplaced(t *testing.T) {
	t.Parallel()
	for _, perSession := range []bool{true, false} {
		d := newDataLink(t)
		change := func(c *host.Config, l *drivertest.Launcher) {
			d.pool(50*time.Millisecond)(c, l)
			c.Pools[0].Settings.PerSession, c.Pools[0].Spares = perSession, 0
			c.Launcher = &targetsLauncher{Launcher: l, link: d, passing: 1}
		}
		inBubbleNow(t, change, func(r *rig) {
			time.Sleep(time.Minute)
			for _, w := range r.launcher.Live() {
				if d.versionOf(w.Spec.Worker) != 1 {
					r.Errorf("per session %t: worker %s has a target that the path hasn't", perSession, w.Spec.Worker)
				}
			}
			if live, launches := len(r.launcher.Live()), r.launcher.Launches(); live != 2 || launches > 4 {
				r.Errorf("per session %t: %d workers live after %d starts", perSession, live, launches)
			}
		})
	}
}

func TestCallThatComesDuringAStartGetsNoPassingTarget(t *testing.T) {
	d := newDataLink(t)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.pool(time.Second)(c, l)
		c.Pools[0].Size, c.Pools[0].Spares = 1, 0
		c.Launcher = &targetsLauncher{Launcher: l, link: d, passing: 2}
	}
	inBubble(t, change, func(r *rig) {
		r.ranOn(driver.Request{Session: "first"})
		time.Sleep(time.Second / 2)
		if got := d.versionOf(r.ranOn(driver.Request{})); got != 1 {
			r.Errorf("the call got version %d", got)
		}
	})
}

func TestWorkerThatNeverHasThePresentTargetsFailsToStart(t *testing.T) {
	d := newDataLink(t)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.pool(50*time.Millisecond)(c, l)
		c.Launcher = &targetsLauncher{Launcher: l, link: d}
	}
	inBubble(t, change, func(r *rig) {
		time.Sleep(time.Minute)
		if said, launches := r.Status().Pools[0].LastStartError, r.launcher.Launches(); !strings.Contains(said, d.path) || launches > 30 {
			r.Errorf("after %d starts: %q", launches, said)
		}
	})
}

func TestSharedWorkersFollowAReplacedPathDespiteAFailedStartAndALongCall(t *testing.T) {
	d := newDataLink(t)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.pool(50*time.Millisecond)(c, l)
		c.Pools[0].Settings.PerSession, c.Pools[0].Spares = false, 0
		start := l.OnLaunch
		l.OnLaunch = func(ctx context.Context, spec driver.Spec, n int) error {
			if n == 4 {
				return errors.New("the disk was away")
			}
			return start(ctx, spec, n)
		}
	}
	inBubble(t, change, func(r *rig) {
		time.Sleep(time.Minute)
		long := r.open(driver.Request{Tool: "stuck"})
		defer long.Close()
		for range 2 {
			d.switchOn()
			time.Sleep(15 * time.Second)
			for _, w := range r.launcher.Live() {
				if w.Spec.Worker != long.Worker() && d.versionOf(w.Spec.Worker) != d.version.Load() {
					r.Errorf("worker %s serves the old data", w.Spec.Worker)
				}
			}
		}
	})
}

func TestPathThatIsBackEndsTheBackoffAndCostsNoWorker(t *testing.T) {
	t.Parallel()
	for _, perSession := range []bool{true, false} {
		d := newDataLink(t)
		change := func(c *host.Config, l *drivertest.Launcher) {
			d.pool(50*time.Millisecond)(c, l)
			c.Pools[0].Settings.PerSession, c.Pools[0].Spares = perSession, 0
			c.Launcher = &targetsLauncher{Launcher: l, link: d, passing: -1}
		}
		inBubbleNow(t, change, func(r *rig) {
			time.Sleep(time.Minute)
			if err := os.Rename(d.path, d.path+".away"); err != nil {
				r.Fatal(err)
			}
			workers := r.launcher.Live()
			workers[0].Crash()
			time.Sleep(10 * time.Minute)
			if err := os.Rename(d.path+".away", d.path); err != nil {
				r.Fatal(err)
			}
			time.Sleep(3 * sandbox.LookEvery / 2)
			if live := r.launcher.Live(); len(live) != 2 || !slices.Contains(live, workers[1]) {
				r.Errorf("per session %t: %d workers live, or the sound one was replaced", perSession, len(live))
			}
		})
	}
}

func TestSharedWorkersServeNoCallWhileAPathStaysMissing(t *testing.T) {
	d := newDataLink(t)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.pool(3*time.Second)(c, l)
		c.Pools[0].Settings.PerSession = false
	}
	inBubble(t, change, func(r *rig) {
		r.ready()
		if err := os.Remove(d.path); err != nil {
			r.Fatal(err)
		}
		time.Sleep(time.Minute)
		r.fails(driver.Request{Tool: "echo"}, errdefs.NoWorkers)
		if said := r.Status().Pools[0].LastStartError; !strings.Contains(said, d.path) {
			r.Errorf("status says %q", said)
		}
		d.switchOn()
		if got := d.versionOf(r.ranOn(driver.Request{})); got != 2 {
			r.Errorf("the call got version %d", got)
		}
	})
}

func TestSharedWorkersServeNoOldPathWhileNoNewWorkerStarts(t *testing.T) {
	d := newDataLink(t)
	var isBroken atomic.Bool
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.pool(3*time.Second)(c, l)
		c.Pools[0].Settings.PerSession, c.Pools[0].Spares = false, 0
		failStartsWhile(l, isBroken.Load)
	}
	inBubble(t, change, func(r *rig) {
		time.Sleep(time.Minute)
		isBroken.Store(true)
		d.switchOn()
		time.Sleep(time.Minute)
		if _, err := r.do(r.Context(), driver.Request{Tool: "echo"}); !strings.Contains(fmt.Sprint(err), "no such module") {
			r.Errorf("the cause isn't named: %v", err)
		}
		if r.CheckPool(r.Context(), "ml") == nil {
			r.Error("the pool passes its health check")
		}
		isBroken.Store(false)
		time.Sleep(time.Minute)
		if got := d.versionOf(r.ranOn(driver.Request{})); got != 2 {
			r.Errorf("the call got version %d", got)
		}
	})
}
