package host_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// sessionEnds are the ways in which the session "s" ends on its worker.
func sessionEnds() map[string]func(r *rig) error {
	return map[string]func(r *rig) error{
		"close":     func(r *rig) error { return r.CloseSession(r.Context(), "s") },
		"terminate": func(r *rig) error { return r.TerminateSession(r.Context(), "s") },
		"expiry":    func(r *rig) error { time.Sleep(2 * time.Minute); return r.Context().Err() },
		"reload":    func(r *rig) error { return r.Reload(r.Context(), "", host.ReloadOptions{}) },
		"stop":      func(r *rig) error { return r.stop() },
	}
}

// writesAtTheEnd is a host whose close hook and stop hook set the key "last" to value, and then read the state.
func writesAtTheEnd(t *testing.T, value []byte, read *[]byte) func(*host.Config, *drivertest.Launcher) {
	t.Helper()
	return func(c *host.Config, l *drivertest.Launcher) {
		stateful(c, l)
		c.SessionTTL = time.Minute
		hook := func(ctx context.Context, c *drivertest.Call) (_ []byte, err error) {
			if _, err = c.Host(ctx, driver.StateSet, packed(t, map[string]any{"key": "last", "value": value})); err != nil {
				return nil, err
			}
			*read, err = c.Host(ctx, driver.StateGet, nil)
			return *read, err
		}
		l.Hooks = map[string]func(context.Context, *drivertest.Call) ([]byte, error){"session_close": hook, "session_stop": hook}
	}
}

func TestCloseHookReadsAndWritesTheStateWhateverEndsTheSession(t *testing.T) {
	t.Parallel()
	for name, end := range sessionEnds() {
		t.Run(name, func(t *testing.T) {
			var read []byte
			registry := registry.NewLocal(0)
			inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
				writesAtTheEnd(t, []byte("goodbye"), &read)(c, l)
				c.Registry = registry
			}, func(r *rig) {
				r.must(driver.Request{Tool: "set", Session: "s", Payload: packed(t, map[string]any{"key": "first", "value": []byte("hello")})})
				if err := end(r); err != nil {
					r.Fatal(err)
				}
				synctest.Wait()
				if !bytes.Contains(read, []byte("hello")) || !bytes.Contains(read, []byte("goodbye")) {
					r.Errorf("the hook has read %q", read)
				}
				state, _ := registry.State(r.Context(), "s")
				goesOn := name == "reload" || name == "stop"
				if stored := string(state["last"].Bytes) == "goodbye"; stored != goesOn {
					r.Errorf("the registry has %v", state)
				}
			})
		})
	}
}

func TestFailedCloseHookIsLoggedAsAnErrorWhateverEndsTheSession(t *testing.T) {
	t.Parallel()
	for name, end := range sessionEnds() {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
				writesAtTheEnd(t, make([]byte, 5000), new([]byte))(c, l)
				c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Error})
			}, func(r *rig) {
				r.must(driver.Request{Tool: "echo", Session: "s"})
				if err := end(r); err != nil {
					r.Fatal(err)
				}
				synctest.Wait()
				if !strings.Contains(log.String(), "4096 is the limit") {
					r.Errorf("the log doesn't have the hook's %s: %q", errdefs.PayloadTooLarge, log.String())
				}
			})
		})
	}
}

func TestStopRunsNoCloseHook(t *testing.T) {
	var read []byte
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		writesAtTheEnd(t, []byte("goodbye"), &read)(c, l)
		delete(l.Hooks, "session_stop")
	}, func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "s"})
		if err := r.stop(); err != nil || read != nil {
			r.Errorf("%v, and the hook has read %q", err, read)
		}
	})
}

func TestStopHooksOfABusyHomeDoNotDoubleTheTimeOfAStop(t *testing.T) {
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		writesAtTheEnd(t, []byte("goodbye"), new([]byte))(c, l)
		l.Slots = 1
		c.Pools[0].Size = 1
		c.ShutdownTimeout = time.Second
		c.SaveTimeout = time.Minute
	}, func(r *rig) {
		for _, id := range []driver.SessionID{"a", "b", "c"} {
			r.must(driver.Request{Tool: "echo", Session: id})
		}
		busy := r.start(r.Context(), driver.Request{Tool: "busy"})
		synctest.Wait()
		began := time.Now()
		if err := r.stop(); err != nil || time.Since(began) > 9*time.Second {
			r.Errorf("%v after %v", err, time.Since(began))
		}
		<-busy
	})
}

func TestResourcesOfABusyHomeEndBeforeTheirSessionGoesOn(t *testing.T) {
	var read []byte
	inBubble(t, alone(func(c *host.Config, l *drivertest.Launcher) {
		writesAtTheEnd(t, []byte("goodbye"), &read)(c, l)
		l.Slots = 1
		l.Hooks["session_restore"] = takes(0)
		l.Hooks["session_end_writes"] = takes(0) // only its name counts
	}), func(r *rig) {
		r.ready()
		r.must(driver.Request{Tool: "echo", Session: "s", Affinity: driver.AffinityStrictQueue})
		busy := r.start(r.Context(), driver.Request{Tool: "busy"})
		synctest.Wait()
		reloaded := make(chan error)
		go func() { reloaded <- r.Reload(r.Context(), "", host.ReloadOptions{}) }()
		time.Sleep(7 * time.Second)
		r.must(driver.Request{Tool: "echo", Session: "s"})
		if err := errors.Join(<-busy, <-reloaded); err != nil || !bytes.Contains(read, []byte("goodbye")) {
			r.Errorf("%v, and the hook has read %q", err, read)
		}
	})
}

func TestCloseHookThatItsWorkerFencesIsNotRepeated(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"close", "expiry"} {
		t.Run(name, func(t *testing.T) {
			var runs atomic.Int32
			inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
				writesAtTheEnd(t, nil, new([]byte))(c, l)
				l.Hooks["session_close"] = func(context.Context, *drivertest.Call) ([]byte, error) { //nolint:unparam // the form of a hook
					runs.Add(1)
					return nil, driver.EpochFenced("s", 2, 1)
				}
			}, func(r *rig) {
				r.must(driver.Request{Tool: "echo", Session: "s"})
				if err := sessionEnds()[name](r); err != nil {
					r.Fatal(err)
				}
				began := time.Now()
				if err := r.stop(); err != nil || time.Since(began) > 0 || runs.Load() != 1 {
					r.Errorf("the stop gives %v after %v, and the hook has run %d times", err, time.Since(began), runs.Load())
				}
			})
		})
	}
}

// closesWithoutALease is a host whose workers refuse the close hook while hasLease is false.
func closesWithoutALease(t *testing.T, hasLease *atomic.Bool, read *[]byte) func(*host.Config, *drivertest.Launcher) {
	t.Helper()
	return func(c *host.Config, l *drivertest.Launcher) {
		writesAtTheEnd(t, []byte("goodbye"), read)(c, l)
		l.OnStart = func(_ *drivertest.Worker, inv driver.Invocation) error {
			if inv.Tool == driver.HookClose && !hasLease.Load() {
				return driver.NoLease()
			}
			return nil
		}
	}
}

func TestCloseHookWaitsForALease(t *testing.T) {
	var hasLease atomic.Bool
	var read []byte
	inBubble(t, closesWithoutALease(t, &hasLease, &read), func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "s"})
		if err := r.CloseSession(r.Context(), "s"); err != nil {
			r.Fatal(err)
		}
		time.Sleep(time.Second)
		hasLease.Store(true)
		time.Sleep(time.Second)
		synctest.Wait()
		if !bytes.Contains(read, []byte("goodbye")) {
			r.Errorf("the hook has read %q", read)
		}
	})
}

func TestStopEndsACloseHooksWaitForALease(t *testing.T) {
	inBubble(t, closesWithoutALease(t, new(atomic.Bool), new([]byte)), func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "s"})
		if err := r.CloseSession(r.Context(), "s"); err != nil {
			r.Fatal(err)
		}
		synctest.Wait()
		began := time.Now()
		if err := r.stop(); err != nil || time.Since(began) > time.Second {
			r.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
