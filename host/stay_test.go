package host_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// failingSave is an adapter whose save hook fails for the session "bad" until isMended is set.
func failingSave(isMended *atomic.Bool) *keeping {
	return &keeping{onHook: func(name string, c *drivertest.Call) error {
		if name == "save" && c.Session == "bad" && !isMended.Load() {
			return errdefs.New(errdefs.PythonException, "ValueError: no")
		}
		return nil
	}}
}

func (r *rig) carries(id driver.SessionID, text, want string) {
	r.Helper()
	if h, err := r.tell("say", id, text); err != nil || h.Carried != want {
		r.Errorf("%s has %+v, error %v; want %q", id, h, err, want)
	}
}

func TestOldWorkerStaysForASessionWhoseSaveHookFails(t *testing.T) {
	t.Parallel()
	ends := map[string]func(r *rig, isMended *atomic.Bool){
		"a further reload": func(r *rig, isMended *atomic.Bool) {
			isMended.Store(true)
			if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
				r.Error(err)
			}
			r.carries("bad", "c", "abc")
		},
		"time": func(r *rig, isMended *atomic.Bool) {
			isMended.Store(true)
			time.Sleep(6 * time.Minute)
			r.carries("bad", "c", "abc")
		},
		"a close": func(r *rig, _ *atomic.Bool) {
			if err := r.CloseSession(r.Context(), "bad"); err != nil {
				r.Error(err)
			}
		},
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			var isMended atomic.Bool
			inBubble(t, keptIn(registry.NewLocal(0), failingSave(&isMended)), func(r *rig) {
				r.carries("bad", "a", "a")
				r.carries("good", "a", "a")
				old := r.homeOf("bad")
				e := r.wantReason(r.Reload(r.Context(), "ml", host.ReloadOptions{}), errdefs.Conflict)
				if !strings.Contains(e.Message, string(old)) || !strings.Contains(e.Message, `"bad"`) || !strings.Contains(e.Message, "ValueError") {
					r.Errorf("the reload says %q", e.Message)
				}
				time.Sleep(50 * time.Minute) // longer than a worker may drain
				r.carries("bad", "b", "ab")
				r.carries("good", "b", "ab")
				if warnings := r.SessionWarnings(r.Context()); r.homeOf("bad") != old || r.homeOf("good") == old || len(warnings) != 1 {
					r.Errorf("sessions %+v, warnings %q", r.sessionsOf(), warnings)
				}
				end(r, &isMended)
				time.Sleep(2 * time.Second)
				if live, warnings := r.launcher.Live(), r.SessionWarnings(r.Context()); len(live) != 1 || len(warnings) != 0 {
					r.Errorf("%d workers are left, warnings %q", len(live), warnings)
				}
			})
		})
	}
}

func TestRecycledWorkersStayForFailingSaveHooksAndDoNotPileUp(t *testing.T) {
	var isMended atomic.Bool
	recycle := func(c *host.Config) { c.Pools[0].Recycle.MaxAge = time.Minute }
	inBubble(t, keptIn(registry.NewLocal(0), failingSave(&isMended), recycle), func(r *rig) {
		r.carries("bad", "a", "a")
		old := r.homeOf("bad")
		time.Sleep(time.Hour / 2)
		r.carries("bad", "b", "ab")
		if launched, warnings := len(r.launcher.Workers()), r.SessionWarnings(r.Context()); launched != 2 || len(warnings) != 1 {
			r.Errorf("%d workers were launched, warnings %q", launched, warnings)
		}
		isMended.Store(true)
		time.Sleep(10 * time.Minute)
		r.carries("bad", "c", "abc")
		if launched := len(r.launcher.Workers()); launched <= 2 || r.homeOf("bad") == old {
			r.Errorf("%d workers were launched, sessions %+v", launched, r.sessionsOf())
		}
	})
}

func TestWorkerOfAPoolThatIsScaledDownStaysForAFailingSaveHook(t *testing.T) {
	k := &keeping{onHook: func(name string, _ *drivertest.Call) error {
		if name == "save" {
			return errdefs.New(errdefs.PythonException, "ValueError: no")
		}
		return nil
	}}
	inBubble(t, keptIn(registry.NewLocal(0), k, func(c *host.Config) { c.Pools[0].Size = 2 }), func(r *rig) {
		r.ready()
		r.carries("ann", "a", "a")
		r.carries("bob", "b", "b")
		if r.homeOf("ann") == r.homeOf("bob") {
			r.Fatalf("sessions %+v", r.sessionsOf())
		}
		smaller := r.config()
		smaller.Size = 1
		if _, err := r.Reconfigure(r.Context(), []pool.Config{smaller}); err != nil {
			r.Fatal(err)
		}
		time.Sleep(time.Hour / 2)
		r.carries("ann", "!", "a!")
		r.carries("bob", "!", "b!")
	})
}

func TestDrainAndNewConfigurationSayThatAWorkerStays(t *testing.T) {
	inBubble(t, keptIn(registry.NewLocal(0), failingSave(new(atomic.Bool))), func(r *rig) {
		r.carries("bad", "a", "a")
		r.wantReason(r.DrainWorker(r.Context(), r.homeOf("bad")), errdefs.Conflict)
		conf := pool.Config{Name: "ml", Command: driver.Command{Path: "fake", Adapter: "next.py"}, Size: 1}
		changes, err := r.Reconfigure(r.Context(), []pool.Config{conf})
		if err != nil || len(changes) != 1 || changes[0].Err != nil || !strings.Contains(changes[0].Warning, "stays with its old code") {
			r.Errorf("changes %+v, error %v", changes, err)
		}
		r.carries("bad", "b", "ab")
	})
}

func TestReloadWithMoveWithoutSaveNamesTheSessionsThatLoseTheirBytes(t *testing.T) {
	waive := func(c *host.Config) { c.MoveWithoutSave = true }
	inBubble(t, keptIn(registry.NewLocal(0), failingSave(new(atomic.Bool)), waive), func(r *rig) {
		r.carries("bad", "a", "a")
		var warning string
		err := r.Reload(r.Context(), "ml", host.ReloadOptions{Progress: func(step poolstatus.ReloadProgress) { warning = step.Warning }})
		if err != nil || !strings.Contains(warning, "have lost what their hooks keep") || !strings.Contains(warning, `"bad"`) {
			r.Errorf("warning %q, error %v", warning, err)
		}
		r.carries("bad", "b", "b")
	})
}

func TestWorkerWithTheOnlyGPUStaysInServiceIfASaveHookFails(t *testing.T) {
	var adapter remembering
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		(&fullMachine{gpus: 1}).change(c, l)
		adapter.adapter(c, l)
		l.Hooks["session_save"] = func(context.Context, *drivertest.Call) ([]byte, error) { //nolint:unparam // A hook has this type.
			return nil, errdefs.New(errdefs.PythonException, "ValueError: no")
		}
	}, func(r *rig) {
		r.ready()
		r.must(driver.Request{Tool: "say", Session: "ann", Payload: []byte("tea")})
		if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err == nil || !strings.Contains(err.Error(), "on_session_save") {
			r.Errorf("the reload ends with %v", err)
		}
		r.must(driver.Request{Tool: "echo"})
		if got := r.must(driver.Request{Tool: "say", Session: "ann", Payload: []byte("!")}); string(got) != "tea!" {
			r.Errorf("the session has %q", got)
		}
	})
}

func TestStopKeepsWhatTheSaveHookGivesForASessionWhoseCallIsCutShort(t *testing.T) {
	k, registry := &keeping{}, registry.NewLocal(0)
	inBubble(t, keptIn(registry, k, func(c *host.Config) { c.ShutdownTimeout = time.Second }), func(r *rig) {
		r.carries("idle", "a", "a")
		r.carries("busy", "b", "b")
		cut := r.start(r.Context(), driver.Request{Tool: "busy", Session: "busy"})
		if err := r.stop(); err != nil || <-cut == nil {
			r.Fatalf("the stop ends with %v, or hasn't cut the call", err)
		}
		next := newRig(r.T, keptIn(registry, k))
		next.carries("idle", "!", "a!")
		next.carries("busy", "!", "b!")
		if err := next.stop(); err != nil {
			r.Error(err)
		}
	})
}
