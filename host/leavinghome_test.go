package host_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// remembering is an adapter whose workers keep what their sessions say in memory. It passes
// that on with its hooks save and restore.
type remembering struct {
	mu   sync.Mutex // guards all below
	said map[driver.WorkerID]map[string]string
}

func (m *remembering) set(c *drivertest.Call, said []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.said == nil {
		m.said = map[driver.WorkerID]map[string]string{}
	}
	if m.said[c.Worker.Spec.Worker] == nil {
		m.said[c.Worker.Spec.Worker] = map[string]string{}
	}
	m.said[c.Worker.Spec.Worker][string(c.Session)] = string(said)
}

func (m *remembering) get(c *drivertest.Call) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	said, known := m.said[c.Worker.Spec.Worker][string(c.Session)]
	if !known {
		return nil, errdefs.New(errdefs.PythonException, "KeyError: %s isn't known at %s", c.Session, c.Worker.Spec.Worker)
	}
	return []byte(said), nil
}

// say is a tool that adds its payload to what its session has said, and returns that.
func (m *remembering) say(takes time.Duration) func(context.Context, *drivertest.Call) ([]byte, error) {
	return func(_ context.Context, c *drivertest.Call) ([]byte, error) {
		said, err := m.get(c)
		if err != nil {
			return nil, err
		}
		time.Sleep(takes)
		said = append(said, c.Payload...)
		m.set(c, said)
		return said, nil
	}
}

func (m *remembering) adapter(_ *host.Config, l *drivertest.Launcher) {
	l.Hooks = map[string]func(context.Context, *drivertest.Call) ([]byte, error){
		"session_open": func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
			m.set(c, nil)
			return c.Payload, ctx.Err()
		},
		"session_save": func(_ context.Context, c *drivertest.Call) ([]byte, error) {
			said, err := m.get(c)
			if err != nil {
				return nil, err
			}
			return msgpack.Marshal(said)
		},
		"session_restore": func(_ context.Context, c *drivertest.Call) ([]byte, error) {
			var in struct {
				Saved []byte `msgpack:"saved"`
			}
			err := msgpack.Unmarshal(c.Payload, &in)
			m.set(c, in.Saved)
			return in.Saved, err
		},
	}
	l.Tools = append(l.Tools,
		drivertest.Tool{Tool: driver.Tool{Name: "say"}, Run: m.say(30 * time.Millisecond)},
		drivertest.Tool{Tool: driver.Tool{Name: "say_slowly"}, Run: m.say(10 * time.Second)})
}

// chat has n sessions of an affinity talk until stop, which returns the number of calls and
// what went wrong: a failed call, or one that didn't find all that was said before.
func (r *rig) chat(n int, affinity driver.Affinity) (stop func() (int, []error)) {
	var all sync.WaitGroup
	var mu sync.Mutex
	var calls int
	var wrong []error
	over := make(chan struct{})
	for i := range n {
		all.Go(func() {
			id := driver.SessionID(fmt.Sprint(affinity, i))
			for said := 1; ; said++ {
				select {
				case <-over:
					return
				case <-time.After(5 * time.Millisecond):
				}
				out, err := r.do(r.Context(), driver.Request{Tool: "say", Session: id, Affinity: affinity, Payload: []byte(".")})
				if err == nil && len(out) != said {
					err = fmt.Errorf("session %s has kept %d of %d", id, len(out), said)
				}
				mu.Lock()
				if calls++; err != nil {
					wrong = append(wrong, err)
				}
				mu.Unlock()
				if err != nil {
					return
				}
			}
		})
	}
	return func() (int, []error) { close(over); all.Wait(); return calls, wrong }
}

// replacements are the ways in which a worker is replaced in order, beginning with the home
// of the session s.
var replacements = map[string]struct {
	change func(*host.Config)
	do     func(r *rig, home driver.WorkerID) error
}{
	"reload": {do: func(r *rig, _ driver.WorkerID) error { return r.Reload(r.Context(), "ml", host.ReloadOptions{}) }},
	"drain":  {do: func(r *rig, home driver.WorkerID) error { return r.DrainWorker(r.Context(), home) }},
	"age":    {func(c *host.Config) { c.Pools[0].Recycle.MaxAge = time.Minute }, pass(90 * time.Second)},
	"calls":  {func(c *host.Config) { c.Pools[0].Recycle.MaxCalls = 1 }, pass(time.Second)},
	"scale": {do: func(r *rig, _ driver.WorkerID) error {
		conf := r.config()
		conf.Size = 1
		_, err := r.Reconfigure(r.Context(), []pool.Config{conf})
		time.Sleep(time.Second)
		return err
	}},
}

func pass(d time.Duration) func(*rig, driver.WorkerID) error {
	return func(*rig, driver.WorkerID) error { time.Sleep(d); return nil }
}

func TestReplacedHomeSavesItsSessionsWhateverTheirAffinity(t *testing.T) {
	t.Parallel()
	for name, replacement := range replacements {
		for _, affinity := range []driver.Affinity{driver.AffinityHint, driver.AffinityHome, driver.AffinityStrictQueue, driver.AffinityStrictFailFast} {
			t.Run(name+" "+string(affinity), func(t *testing.T) {
				d := &diary{}
				inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
					d.hooked("open", "restore", "save", "close")(c, l)
					if replacement.change != nil {
						replacement.change(c)
					}
				}, func(r *rig) {
					r.ready()
					var homes []driver.WorkerID
					for _, id := range []driver.SessionID{"a", "b"} { // one at each worker
						homes = append(homes, r.opened(driver.Request{Session: id, Affinity: affinity}))
					}
					if err := replacement.do(r, homes[0]); err != nil {
						t.Fatal(err)
					}
					for _, id := range []driver.SessionID{"a", "b"} {
						r.must(driver.Request{Tool: "noted", Session: id})
					}
					all := d.taken()
					moved := 0
					for _, id := range []string{"a", "b"} {
						seen := slices.DeleteFunc(slices.Clone(all), func(line string) bool { return line[len(line)-1:] != id })
						want := []string{"open " + id, "save " + id, "close moved=true " + id, "restore state=map[] saved=saved by " + id + " " + id, "noted " + id}
						if len(seen) >= len(want) && slices.Equal(seen[:len(want)], want) {
							moved++
						} else if !slices.Equal(seen, []string{want[0], want[4]}) {
							t.Errorf("session %s saw %q", id, seen)
						}
					}
					if moved == 0 || moved == 1 && name != "drain" && name != "scale" {
						t.Errorf("%d sessions have moved", moved)
					}
				})
			})
		}
	}
}

func TestNothingIsLostWhileTheWorkersOfBusySessionsAreReplaced(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, affinity := range []driver.Affinity{driver.AffinityHome, driver.AffinityStrictQueue} {
		t.Run(string(affinity), func(t *testing.T) {
			m := &remembering{}
			inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
				m.adapter(c, l)
				c.Pools[0].Size = 4
				c.Pools[0].Recycle.MaxCalls = 300
				l.OnLaunch = launchTakes(300 * time.Millisecond)
			}, func(r *rig) {
				r.ready()
				stop := r.chat(20, affinity)
				for range 3 {
					if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
						t.Error(err)
					}
					time.Sleep(5 * time.Second)
				}
				calls, wrong := stop()
				if len(wrong) > 0 || calls < 500 {
					t.Errorf("of %d calls %d went wrong: %v", calls, len(wrong), wrong)
				}
				if n := r.launcher.Launches(); n < 4+3*4 {
					t.Errorf("%d launches", n)
				}
			})
		})
	}
}

func TestLongCallHoldsUpTheHandOverOfItsOwnSessionAlone(t *testing.T) {
	m := &remembering{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		alone(m.adapter)(c, l)
		l.Slots = 2
	}, func(r *rig) {
		r.ready()
		for _, id := range []driver.SessionID{"long", "short"} {
			r.must(driver.Request{Tool: "say", Session: id, Payload: []byte("1")})
		}
		long := r.start(r.Context(), driver.Request{Tool: "say_slowly", Session: "long", Payload: []byte("2")})
		reloaded := make(chan error, 1)
		go func() { reloaded <- r.Reload(r.Context(), "ml", host.ReloadOptions{}) }()
		synctest.Wait()
		c := r.open(driver.Request{Tool: "say", Session: "short", Payload: []byte("2")})
		if m, err := c.Recv(r.Context()); err != nil || string(m.Payload) != "12" || c.Worker() != r.launcher.Workers()[1].Spec.Worker {
			t.Errorf("%q, %v on %s", m.Payload, err, c.Worker())
		}
		if err := <-long; err != nil {
			t.Error(err)
		}
		if out := r.must(driver.Request{Tool: "say", Session: "long", Payload: []byte("3")}); string(out) != "123" {
			t.Errorf("%q", out)
		}
		if err := <-reloaded; err != nil {
			t.Error(err)
		}
	})
}

func TestBusyHomeSavesItsSessionsOnceItHasASlot(t *testing.T) {
	m := &remembering{}
	inBubble(t, alone(m.adapter), func(r *rig) {
		r.ready()
		r.must(driver.Request{Tool: "say", Session: "s", Affinity: driver.AffinityHint, Payload: []byte("1")})
		busy := r.start(r.Context(), driver.Request{Tool: "busy"})
		took := timed(func() {
			if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
				t.Error(err)
			}
		})
		if err := <-busy; err != nil || took < 9*time.Second {
			t.Errorf("%v; the reload took %s", err, took)
		}
		if out := r.must(driver.Request{Tool: "say", Session: "s", Payload: []byte("2")}); string(out) != "12" {
			t.Errorf("%q", out)
		}
	})
}

func TestSessionIsLostNoLongerThanItsSaveHookMayTake(t *testing.T) {
	m := &remembering{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		alone(m.adapter)(c, l)
		l.Hooks["session_save"] = untilKilled
	}, func(r *rig) {
		r.ready()
		r.must(driver.Request{Tool: "say", Session: "s", Affinity: driver.AffinityStrictQueue, Payload: []byte("1")})
		took := timed(func() {
			if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
				t.Error(err)
			}
		})
		if took > 10*time.Second {
			t.Errorf("it took %s", took)
		}
		r.fails(driver.Request{Tool: "say", Session: "s"}, errdefs.Conflict)
		if _, err := r.AcceptSessionLoss(r.Context(), "s"); err != nil {
			r.Error(err)
		}
		if out := r.must(driver.Request{Tool: "say", Session: "s", Payload: []byte("2")}); string(out) != "2" {
			t.Errorf("%q, want a session that was restored from nothing", out)
		}
	})
}

func TestStrictSessionOfAHomeThatDiesWhileItSavesIsLost(t *testing.T) {
	m := &remembering{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		alone(m.adapter)(c, l)
		l.Hooks["session_save"] = func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
			c.Worker.Crash()
			return c.Payload, ctx.Err()
		}
	}, func(r *rig) {
		r.ready()
		r.must(driver.Request{Tool: "say", Session: "strict", Affinity: driver.AffinityStrictQueue})
		r.must(driver.Request{Tool: "say", Session: "home"})
		if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
			t.Error(err)
		}
		r.fails(driver.Request{Tool: "say", Session: "strict"}, errdefs.SessionWorkerUnavailable)
		r.must(driver.Request{Tool: "say", Session: "home"})
	})
}

func TestStrictSessionsWithoutARestoreHookKeepTheirHomeWhenItIsDue(t *testing.T) {
	d := &diary{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		alone(d.hooked("open", "save", "close"))(c, l)
		c.Pools[0].Recycle.MaxCalls = 1
	}, func(r *rig) {
		r.ready()
		r.must(driver.Request{Tool: "noted", Session: "s", Affinity: driver.AffinityStrictQueue})
		time.Sleep(time.Minute)
		r.must(driver.Request{Tool: "noted", Session: "s"})
		d.want(r, "open s", "noted s", "noted s")
		if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
			t.Error(err)
		}
		r.fails(driver.Request{Tool: "noted", Session: "s"}, errdefs.SessionWorkerUnavailable)
		d.want(r)
	})
}

func TestHandOverIsNoUseOfASession(t *testing.T) {
	d := &diary{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		d.hooked("restore", "save")(c, l)
		c.SessionTTL = 3 * time.Minute
		c.Pools[0].Recycle.MaxAge = time.Minute
	}, func(r *rig) {
		r.must(driver.Request{Tool: "noted", Session: "s"})
		time.Sleep(5 * time.Minute)
		if left := r.sessionsOf(); len(left) > 0 {
			t.Errorf("%d sessions never expire", len(left))
		}
	})
}

func TestHandedOverSessionOutlivesTheHostWithoutACallInBetween(t *testing.T) {
	m, s := &remembering{}, newSpy()
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) { m.adapter(c, l); withRegistry(s)(c, l) }, func(r *rig) {
		r.ready()
		r.must(driver.Request{Tool: "say", Session: "s", Affinity: driver.AffinityStrictQueue, Payload: []byte("1")})
		if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
			t.Error(err)
		}
		next := r.restart(s, m.adapter)
		next.ready()
		if out := next.must(driver.Request{Tool: "say", Session: "s", Payload: []byte("2")}); string(out) != "12" {
			t.Errorf("%q", out)
		}
	})
}

func TestStuckRestoreHookHoldsUpNoReload(t *testing.T) {
	m := &remembering{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		m.adapter(c, l)
		c.Pools[0].StartTimeout = 5 * time.Second
		l.Hooks["session_restore"] = untilKilled
	}, func(r *rig) {
		r.ready()
		r.must(driver.Request{Tool: "say", Session: "s"})
		took := timed(func() {
			if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
				t.Error(err)
			}
		})
		if took > 20*time.Second {
			t.Errorf("it took %s", took)
		}
	})
}

func TestSessionThatIsGoneWhenItsHomeHasASlotIsHandedOverToNobody(t *testing.T) {
	m := &remembering{}
	inBubble(t, alone(m.adapter), func(r *rig) {
		r.ready()
		r.must(driver.Request{Tool: "say", Session: "s", Affinity: driver.AffinityHint, Payload: []byte("1")})
		busy := r.start(r.Context(), driver.Request{Tool: "short"})
		reloaded := make(chan error, 1)
		go func() { reloaded <- r.Reload(r.Context(), "ml", host.ReloadOptions{}) }()
		synctest.Wait() // the session's turn is taken, and the save hook waits for a slot
		r.Peer().OwnerChanged(driver.OwnerChange{Session: driver.Session{ID: "s"}})
		for _, ended := range []<-chan error{busy, reloaded} {
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
		if n := r.Status().Sessions; n != 0 {
			t.Errorf("%d sessions are in use", n)
		}
	})
}

func TestBusyHomeThatNeverOpenedASessionIsNotToldThatItLeaves(t *testing.T) {
	d := &diary{}
	inBubble(t, alone(d.hooked("open", "close")), func(r *rig) {
		r.ready()
		d.failing("open", errdefs.New(errdefs.PythonException, "ValueError: no"))
		r.fails(driver.Request{Tool: "noted", Session: "s"}, errdefs.PythonException)
		d.failing("open", nil)
		busy := r.start(r.Context(), driver.Request{Tool: "busy"})
		if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
			t.Error(err)
		}
		if err := <-busy; err != nil {
			t.Error(err)
		}
		r.must(driver.Request{Tool: "noted", Session: "s"})
		d.want(r, "open s", "open s", "noted s")
	})
}

// hanging launches workers of which one hangs in the kernel: no signal ends it.
type hanging struct {
	*drivertest.Launcher

	nth int // counted from 1
}

func (l hanging) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	w, err := l.Launcher.Launch(ctx, spec, serve)
	if fake, ok := w.(*drivertest.Worker); ok && l.Launches() == l.nth {
		return hung{fake}, nil
	}
	return w, err
}

type hung struct{ *drivertest.Worker }

func (hung) Kill(error) {}

func (hung) Stop(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }

// withHungHook is a test on a host of one worker, of which launch nth hangs in the kernel as
// soon as it runs the hook. Session s has had a call when test begins. The host must end
// although the worker doesn't.
func withHungHook(t *testing.T, hook string, nth int, test func(r *rig)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := &remembering{}
		r := newRig(t, func(c *host.Config, l *drivertest.Launcher) {
			alone(m.adapter)(c, l)
			c.Launcher = hanging{l, nth}
			l.Hooks[hook] = untilKilled
		})
		r.ready()
		r.must(driver.Request{Tool: "say", Session: "s", Payload: []byte("1")})
		test(r)
		var err error
		if took := timed(func() { err = r.stop() }); err == nil || took > time.Minute {
			t.Errorf("the host ended after %s: %v", took, err)
		}
		r.launcher.Workers()[nth-1].Crash()
	})
}

func TestSaveHookThatNoSignalEndsHoldsUpItsSessionForSecondsOnly(t *testing.T) {
	withHungHook(t, "session_save", 1, func(r *rig) {
		go func() { _ = r.Reload(r.Context(), "ml", host.ReloadOptions{}) }() // until the host ends
		synctest.Wait()
		time.Sleep(10 * time.Second) // its calls wait for SaveTimeout and the kill
		r.fails(driver.Request{Tool: "say", Session: "s"}, errdefs.Conflict)
		if _, err := r.AcceptSessionLoss(r.Context(), "s"); err != nil {
			r.Error(err)
		}
		if out := r.must(driver.Request{Tool: "say", Session: "s", Payload: []byte("2")}); string(out) != "2" {
			r.Errorf("%q, want a session that was restored from nothing", out)
		}
	})
}

func TestRestoreHookThatNoSignalEndsHoldsUpNoReload(t *testing.T) {
	withHungHook(t, "session_restore", 2, func(r *rig) {
		if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
			r.Error(err)
		}
	})
}

func TestSaveHookThatTookTooLongLeavesItsSlotToOtherCalls(t *testing.T) {
	m, d := &remembering{}, &diary{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		alone(m.adapter)(c, l)
		c.SaveTimeout, c.MoveWithoutSave = time.Second, true
		l.Hooks["session_save"] = takes(time.Hour)
		l.Hooks["session_close"] = d.hook("close")
	}, func(r *rig) {
		r.ready()
		home := r.launcher.Workers()[0]
		for _, id := range []driver.SessionID{"a", "b"} {
			r.must(driver.Request{Tool: "say", Session: id, Affinity: driver.AffinityStrictQueue})
		}
		reloaded := make(chan error, 1)
		go func() { reloaded <- r.Reload(r.Context(), "ml", host.ReloadOptions{}) }()
		synctest.Wait() // one of them is saved, and the other's next call waits for the slot
		calls := []<-chan error{r.start(r.Context(), driver.Request{Tool: "work", Session: "a"}), r.start(r.Context(), driver.Request{Tool: "work", Session: "b"}), reloaded}
		for _, ended := range calls {
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
		if told := d.taken(); len(told) != 2 {
			t.Errorf("the home was told %q", told)
		}
		if n := home.Most(); n != 1 {
			t.Errorf("the home had %d calls at once in one slot", n)
		}
	})
}

func TestHandOverThatWaitsForALongCallHoldsUpNoOtherSession(t *testing.T) {
	m := &remembering{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		alone(m.adapter)(c, l)
		l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "long"}, Run: takes(25 * time.Second)})
	}, func(r *rig) {
		r.ready()
		for _, id := range []driver.SessionID{"a", "b"} {
			r.must(driver.Request{Tool: "say", Session: id, Affinity: driver.AffinityHint, Payload: []byte("1")})
		}
		conf := r.config()
		conf.Size = 3
		if _, err := r.Reconfigure(r.Context(), []pool.Config{conf}); err != nil {
			t.Fatal(err)
		}
		r.ready()
		first := r.start(r.Context(), driver.Request{Tool: "busy", Session: "b"})
		drained := make(chan error, 1)
		go func() { drained <- r.DrainWorker(r.Context(), r.launcher.Workers()[0].Spec.Worker) }()
		time.Sleep(2 * time.Second) // the home had no slot in which it could save a
		long := r.start(r.Context(), driver.Request{Tool: "long", Session: "a"})
		if err := <-first; err != nil {
			t.Error(err)
		}
		synctest.Wait() // b's turn is taken
		if out := r.must(driver.Request{Tool: "say", Session: "b", Payload: []byte("2")}); string(out) != "12" {
			t.Errorf("%q", out)
		}
		for _, ended := range []<-chan error{long, drained} {
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
		if out := r.must(driver.Request{Tool: "say", Session: "a", Payload: []byte("2")}); string(out) != "12" {
			t.Errorf("%q", out)
		}
	})
}
