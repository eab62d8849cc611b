//go:build integration && linux

package integration_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// stepsOf is what the hooks of carrying.py have done for a session, in their order.
func (p *place) stepsOf(session string) string {
	steps, _ := os.ReadFile(filepath.Join(p.dir, "steps-"+session)) // No hook may have run.
	return strings.TrimSpace(string(steps))
}

func (p *place) wantSteps(t *testing.T, session, want string) {
	t.Helper()
	if got := p.stepsOf(session); got != want {
		t.Errorf("the hooks of session %s were %q, want %q", session, got, want)
	}
}

func TestSessionWithoutAMemoryGoesOnAfterAHostThatDiesInItsHook(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, steps := range map[string]string{
		"save": "open save", "close": "open save close restore", "restore": "open save close restore restore",
		"close in a cluster": "open save close restore", "restore in a cluster": "open save close restore restore",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			hook, isNode := strings.CutSuffix(name, " in a cluster")
			release := p.hold(t, hook)
			at := seat{address: program.FreeAddress(t), machine: "n1", adapter: p.adapter(t, "carrying.py")}
			at.more = knobs("orphan_grace=1m", "save_timeout=1m", "worker_per_session=true")
			start := func() (*server, *client.Client) {
				if isNode {
					node := p.memberOn(t, "n1", at)
					return node.server, diaristOn(t, node, "").client
				}
				s := p.serve(t, at.adapter, slices.Concat(at.more, []string{"--workers", "1", "--data-dir", filepath.Join(p.dir, "data")})...)
				return s, dial(t, s)
			}
			s, first := start()
			wantCount(t, first, 1)
			sessions, err := first.Sessions(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			var moving sync.WaitGroup
			moving.Go(func() { _ = first.DrainWorker(t.Context(), sessions[0].GetWorker()) }) // It ends with its client.
			p.awaitFile(t, "begun-"+hook)
			s.stop(t, syscall.SIGKILL)
			_ = first.Close()
			moving.Wait()
			p.awaitFile(t, "ended-"+hook) // The loss of the host interrupts the hook.
			release()
			_, next := start()
			wantCount(t, next, 2)
			wantCount(t, next, 3)
			p.wantSteps(t, "ann", steps)
		})
	}
}

func TestSessionWhoseOpenHookWasInterruptedIsRestoredByTheNextHost(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	adapter, release := p.adapter(t, "carrying.py"), p.hold(t, "open")
	args := append(knobs("orphan_grace=1m"), "--workers", "1", "--data-dir", filepath.Join(p.dir, "data"))
	s := p.serve(t, adapter, args...)
	c := dial(t, s)
	var calling sync.WaitGroup
	calling.Go(func() { _ = c.Call(t.Context(), "count", nil, nil, snakepit.Session("ann")) }) // It ends with its client.
	p.awaitFile(t, "begun-open")
	s.stop(t, syscall.SIGKILL)
	_ = c.Close()
	calling.Wait()
	p.awaitFile(t, "ended-open")
	release()
	wantCount(t, dial(t, p.serve(t, adapter, args...)), -99)
	p.wantSteps(t, "ann", "open restore")
}

// carriedSessions has one session of each kind, for carrying.py.
type carriedSessions struct{ rounds int }

func (s *carriedSessions) count(t *testing.T, c *client.Client) {
	t.Helper()
	s.rounds++
	for id, option := range map[string]snakepit.CallOption{
		"plain": snakepit.Session("plain"), "memory": snakepit.Session("memory"), "concurrent": snakepit.Concurrent(),
		"strict": snakepit.Affinity("strict_queue"),
	} {
		got, err := snakepit.Call[int](t.Context(), c, "count", map[string]any{"uses_memory": id == "memory"}, snakepit.Session(id), option)
		if err != nil || got != s.rounds {
			t.Errorf("session %s counts %d, %v, want %d", id, got, err, s.rounds)
		}
	}
}

func TestUpgradeThatReplacesWorkersIsAPlannedMove(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, more := range map[string]string{"socket": "", "HTTP": "http_listen: 0\n", "own workers": "worker_per_session: true\n", "cluster": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			adapter, file, data := p.adapter(t, "carrying.py"), filepath.Join(p.dir, "host.yaml"), filepath.Join(p.dir, "n1")
			configure := func(slots int) {
				if err := os.WriteFile(file, fmt.Appendf(nil, "%sslots: %d\n", more, slots), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			configure(1)
			var c *client.Client
			if name == "cluster" {
				c = diaristOn(t, p.memberOn(t, "n1", seat{address: program.FreeAddress(t), machine: "n1", adapter: adapter, more: []string{"--config", file}}), "").client
			} else {
				c = dial(t, p.serve(t, adapter, "--workers", "2", "--config", file, "--data-dir", data))
			}
			var pid int
			upgrade := func() { pid = decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", data, "-o", "json"))["pid"] }
			defer func() { p.stopHost(t, pid) }()
			var sessions carriedSessions
			sessions.count(t, c)
			upgrade()
			sessions.count(t, c)
			p.wantSteps(t, "plain", "open")

			configure(2)
			upgrade()
			eventually(t, "a session waits for its next call", func() bool { return p.stepsOf("plain") == "open save save close restore" })
			sessions.count(t, c)
			if got, err := snakepit.Call[int](t.Context(), c, "saves", nil, snakepit.Session("plain")); err != nil || got != 2 { // One is the trial.
				t.Errorf("the state counts %d saves, %v", got, err)
			}

			configure(3)
			upgrade()
			configure(4)
			upgrade() // The sessions may have no home yet.
			sessions.count(t, c)
		})
	}
}

func TestSlowSaveHookInAnUpgradeHarmsNoOtherSessionOrPool(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const slowSave = `        if not hasattr(self, "was_slow"):
            self.was_slow = True
            try:
                time.sleep(60)
            finally:
                time.sleep(1.5)
        step("save", session)`
	for name, door := range map[string]string{"alone": "", "beside a call": "", "beside a call with HTTP": "http_listen: 0\n"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			rewrite(t, p.adapter(t, "carrying.py"), `        step("save", session)`, slowSave)
			p.adapter(t, "saving.py")
			file, data := filepath.Join(p.dir, "host.yaml"), filepath.Join(p.dir, "data")
			configure := func(value string) {
				text := door + "save_timeout: 2s\nshutdown_timeout: 10s\ncancel_grace: 20s\npool_size: 1\n" +
					"pools:\n  changed: {adapter: carrying.py, env: {Q: " + value + "}}\n  same: {adapter: saving.py}\n"
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			configure("old")
			c := dial(t, p.servePools(t, "--config", file, "--data-dir", data))
			countAll := func() (counts []int) {
				for _, id := range []string{"ann", "bob", "eve"} {
					n, err := snakepit.Call[int](t.Context(), c, "count", nil, snakepit.Pool("changed"), snakepit.Session(id))
					if err != nil {
						t.Fatal(err)
					}
					counts = append(counts, n)
				}
				return slices.Sorted(slices.Values(counts))
			}
			countAll()
			var beside sync.WaitGroup
			defer beside.Wait()
			release := p.hold(t, "block")
			defer release()
			if name != "alone" {
				beside.Go(func() {
					if err := c.Call(t.Context(), "block", nil, nil); err != nil {
						t.Error(err)
					}
				})
				p.awaitFile(t, "begun-block")
			}
			configure("new")
			defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--force", "--data-dir", data, "-o", "json"))["pid"])
			for _, id := range []string{"ann", "bob", "eve"} {
				if _, err := c.AcceptSessionLoss(t.Context(), id); err != nil {
					t.Fatal(err)
				}
			}
			if got := countAll(); !slices.Equal(got, []int{-99, 2, 2}) {
				t.Errorf("the sessions count %v", got)
			}
			release()
			beside.Wait()
		})
	}
}

func TestSessionsOfASurvivorWithoutASeatMakeAPlannedMove(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, name := range []string{"alone", "in a cluster"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			p.adapter(t, "carrying.py")
			file, data := filepath.Join(p.dir, "host.yaml"), filepath.Join(p.dir, "data")
			writePool(t, file, "", "adapter: carrying.py, pool_size: 3")
			args := []string{"--config", file, "--data-dir", data}
			if name != "alone" {
				args = append(args, "--cluster-listen", program.FreeAddress(t))
			}
			c := dial(t, p.servePools(t, args...))
			var sessions carriedSessions
			sessions.count(t, c)
			writePool(t, file, "", "adapter: carrying.py, pool_size: 1")
			defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", data, "-o", "json"))["pid"])
			sessions.count(t, c)
			eventually(t, "the pool doesn't shrink", func() bool {
				workers, err := c.Workers(t.Context(), "")
				return err == nil && len(workers) == 1
			})
			sessions.count(t, c)
		})
	}
}

func TestSessionsThatAReloadHasMovedOutliveTheHost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter, release := p.adapter(t, "saving.py"), p.hold(t, "block")
	defer release()
	args := append(knobs("orphan_grace=1m", "slots=2", "worker_profile=thread"), "--workers", "1", "--data-dir", filepath.Join(p.dir, "data"))
	s := p.serve(t, adapter, args...)
	c := dial(t, s)
	wantCount(t, c, 1)
	var calling sync.WaitGroup
	calling.Go(func() { _ = c.Call(t.Context(), "block", nil, nil, snakepit.Session("bob")) }) // Both end with their client.
	p.awaitFile(t, "begun-block")
	calling.Go(func() { _ = c.Reload(t.Context(), "", nil) })
	p.awaitFile(t, "moved-ann-1")
	wantCount(t, c, 2)
	s.stop(t, syscall.SIGKILL)
	_ = c.Close()
	calling.Wait()
	release()
	c = dial(t, p.serve(t, adapter, args...))
	wantCount(t, c, 3)
	p.awaitFile(t, "moved-bob-0")
	if got, err := snakepit.Call[int](t.Context(), c, "count", nil, snakepit.Session("bob")); err != nil || got != 1 {
		t.Errorf("the session of the old worker counts %d, %v", got, err)
	}
}

func TestHooksOfASessionWaitForItsResumedCall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, steps := range map[string]string{
		"reload": "open call save close restore", "close": "open call close", "force": "open call close",
		"reload and close": "open call save close restore close",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			data, release := filepath.Join(p.dir, "data"), p.hold(t, "call")
			defer release()
			c := dial(t, p.serve(t, p.adapter(t, "carrying.py"), append(knobs("slots=2", "worker_profile=thread"), "--workers", "1", "--data-dir", data)...))
			var calling, changing sync.WaitGroup
			calling.Go(func() {
				got, err := snakepit.Call[int](t.Context(), c, "count_slowly", nil, snakepit.Session("ann"))
				if name == "force" && errdefs.ReasonOf(err) != errdefs.Cancelled || name != "force" && got != 1 {
					t.Errorf("the resumed call gives %d, %v", got, err)
				}
			})
			p.awaitFile(t, "begun-call")
			defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", data, "-o", "json"))["pid"])
			soon, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			switch name {
			case "reload", "reload and close":
				changing.Go(func() { p.must(t, "reload", "--data-dir", data) })
				eventually(t, "the worker doesn't drain", func() bool { return strings.Contains(p.must(t, "workers", "--data-dir", data), "draining") })
				if name != "reload" {
					changing.Go(func() { p.must(t, "sessions", "close", "ann", "--data-dir", data) })
				}
				<-soon.Done()
			case "close":
				if err := c.CloseSession(soon, "ann"); errdefs.ReasonOf(err) != errdefs.Deadline {
					t.Errorf("the close gives %v", err)
				}
			case "force":
				p.must(t, "sessions", "close", "ann", "--force", "--data-dir", data)
			}
			release()
			calling.Wait()
			changing.Wait()
			if name == "reload" {
				wantCount(t, c, 2)
			} else if err := c.CloseSession(t.Context(), "ann"); err != nil {
				t.Error(err)
			}
			eventually(t, "the hooks aren't "+steps, func() bool { return p.stepsOf("ann") == steps })
		})
	}
}

func TestSurplusWorkersFinishTheirCalls(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.adapter(t, "saving.py")
	file, data, release := filepath.Join(p.dir, "host.yaml"), filepath.Join(p.dir, "data"), p.hold(t, "block")
	defer release()
	writePool(t, file, "", "adapter: saving.py, pool_size: 2")
	c := dial(t, p.servePools(t, "--config", file, "--data-dir", data))
	var calling sync.WaitGroup
	for range 2 {
		calling.Go(func() {
			if err := c.Call(t.Context(), "block", nil, nil); err != nil {
				t.Error(err)
			}
		})
		p.awaitFile(t, "begun-block")
		_ = os.Remove(filepath.Join(p.dir, "begun-block")) // It's there.
	}
	writePool(t, file, "", "adapter: saving.py, pool_size: 1")
	defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", data, "-o", "json"))["pid"])
	release()
	calling.Wait()
}

// writePool writes a configuration with some knobs of the host and one pool.
func writePool(t *testing.T, file, host, pool string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(host+"pools:\n  main: {"+pool+"}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestOverdueCallOfAnUpgradeMakesWayForSaveHooks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, c := range map[string]struct{ host, cancel, slots, id string }{
		"in the only slot":               {"http_listen: 0\ncancel_grace: 20s\n", "interrupt", "1", "slow"},
		"that only a kill ends":          {"http_listen: 0\n", "kill", "2", "slow"},
		"that only a kill ends, no port": {"", "kill", "2", "slow"},
		"without an id":                  {"", "kill", "2", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			rewrite(t, p.adapter(t, "carrying.py"), "@tool\n    def count_slowly", "@tool(cancel='"+c.cancel+"')\n    def count_slowly")
			file, data := filepath.Join(p.dir, "host.yaml"), filepath.Join(p.dir, "data")
			defer p.hold(t, "call")()
			host, pool := c.host+"upgrade_wait: 1s\n", "adapter: carrying.py, pool_size: 1, slots: "+c.slots
			writePool(t, file, host, pool)
			caller := dial(t, p.servePools(t, "--config", file, "--data-dir", data))
			var sessions carriedSessions
			sessions.count(t, caller)
			var calling sync.WaitGroup
			calling.Go(func() {
				if err := caller.Call(t.Context(), "count_slowly", nil, nil, snakepit.Session("bob"), snakepit.CallID(c.id)); !errdefs.MayHaveRun(err) {
					t.Errorf("the overdue call gives %v", err)
				}
			})
			p.awaitFile(t, "begun-call")
			writePool(t, file, host, pool+", env: {Q: new}")
			defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", data, "-o", "json"))["pid"])
			sessions.count(t, caller)
			calling.Wait()
		})
	}
}

func TestStopDuringTheSaveHooksOfAnUpgradeLetsThemEnd(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.adapter(t, "carrying.py")
	file, data, release := filepath.Join(p.dir, "host.yaml"), filepath.Join(p.dir, "data"), p.hold(t, "save")
	const host = "upgrade_wait: 10m\nsave_timeout: 1m\n"
	writePool(t, file, host, "adapter: carrying.py, pool_size: 1")
	s := p.servePools(t, "--config", file, "--data-dir", data)
	new(carriedSessions).count(t, dial(t, s))
	writePool(t, file, host, "adapter: carrying.py, pool_size: 1, env: {Q: new}")
	var upgrading sync.WaitGroup
	upgrading.Go(func() { p.run(t, "upgrade", "--force", "--data-dir", data) }) // It runs no trial of the hooks, and fails with the stop.
	p.awaitFile(t, "begun-save")
	defer time.AfterFunc(time.Second, release).Stop()
	s.stop(t, syscall.SIGTERM)
	upgrading.Wait()
	for _, id := range []string{"plain", "concurrent", "strict"} {
		p.wantSteps(t, id, "open save close")
	}
}

func TestKillForAnOverdueCallOfAnUpgradeComesAfterOtherSessionsCheckpoints(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, c := range map[string]struct{ host, slots string }{
		"one slot": {"http_listen: 0\n", "1"}, "two slots": {"http_listen: 0\n", "2"}, "no port": {"", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			rewrite(t, p.adapter(t, "carrying.py"), "@tool\n    def count_slowly", "@tool(cancel='kill')\n    def count_slowly")
			file, data := filepath.Join(p.dir, "host.yaml"), filepath.Join(p.dir, "data")
			defer p.hold(t, "call")()
			host, pool := c.host+"upgrade_wait: 1s\nsession_durability: async\ncheckpoint_interval: 1h\n", "adapter: carrying.py, pool_size: 1, slots: "+c.slots
			writePool(t, file, host, pool)
			caller := dial(t, p.servePools(t, "--config", file, "--data-dir", data))
			new(carriedSessions).count(t, caller)
			var calling sync.WaitGroup
			calling.Go(func() {
				_ = caller.Call(t.Context(), "count_slowly", nil, nil, snakepit.Session("bob"), snakepit.CallID("slow"))
			}) // It's overdue.
			p.awaitFile(t, "begun-call")
			writePool(t, file, host, pool+", env: {Q: new}")
			defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", data, "-o", "json"))["pid"])
			calling.Wait()
			want := "kept, with a loss" // Its hooks had no slot.
			if c.slots == "2" {
				want = "kept"
			}
			if hadLoss, err := caller.AcceptSessionLoss(t.Context(), "memory"); err != nil || hadLoss != (want != "kept") {
				t.Errorf("the session had a loss to accept: %t, %v", hadLoss, err)
			}
			if got, err := snakepit.Call[string](t.Context(), caller, "memory", nil, snakepit.Session("memory")); err != nil || got != want {
				t.Errorf("the memory is %s, %v", got, err)
			}
		})
	}
}

func TestOverdueCallOfAnUpgradeMakesWayForResourcesAndCheckpoints(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	rewrite(t, p.adapter(t, "carrying.py"), "def on_session_save", "def unused")
	file, data := filepath.Join(p.dir, "host.yaml"), filepath.Join(p.dir, "data")
	defer p.hold(t, "call")()
	const host = "http_listen: 0\nupgrade_wait: 1s\ncancel_grace: 20s\nsession_durability: async\ncheckpoint_interval: 1h\n"
	writePool(t, file, host, "adapter: carrying.py, pool_size: 1")
	c := dial(t, p.servePools(t, "--config", file, "--data-dir", data))
	new(carriedSessions).count(t, c)
	var calling sync.WaitGroup
	calling.Go(func() {
		_ = c.Call(t.Context(), "count_slowly", nil, nil, snakepit.Session("memory"), snakepit.CallID("slow"))
	}) // It's overdue.
	p.awaitFile(t, "begun-call")
	writePool(t, file, host, "adapter: carrying.py, pool_size: 1, env: {Q: new}")
	defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", data, "-o", "json"))["pid"])
	calling.Wait()
	p.wantSteps(t, "plain", "open close")
	if got, err := snakepit.Call[string](t.Context(), c, "memory", nil, snakepit.Session("memory")); err != nil || got != "kept" {
		t.Errorf("the memory is %s, %v", got, err)
	}
}

func TestHTTPCallThatACrashHasCutEndsBeforeItsSessionsNextCall(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	adapter, data, release := p.adapter(t, "carrying.py"), filepath.Join(p.dir, "data"), p.hold(t, "call")
	rewrite(t, adapter, "@tool\n    def count_slowly", "@tool(cancel='kill')\n    def count_slowly")
	args := append(knobs("orphan_grace=1m", "slots=2", "http_listen=0"), "--workers", "1", "--data-dir", data, "-o", "json")
	s := p.serve(t, adapter, args...)
	door := doors{p, decode[observed](t, s.ready)}
	token := door.token(t, "shop", "--data-dir", data)
	var calling sync.WaitGroup
	calling.Go(func() { door.ask(t.Context(), token, "POST /v1/tools/count_slowly", "Snakepit-Session: ann") }) // It ends with the host.
	p.awaitFile(t, "begun-call")
	s.stop(t, syscall.SIGKILL)
	calling.Wait()
	s = p.serve(t, adapter, args...)
	defer time.AfterFunc(2*time.Second, release).Stop()
	door = doors{p, decode[observed](t, s.ready)}
	door.want(t, token, "POST /v1/tools/count", "Snakepit-Session: ann", "200 application/json 2")
}

func TestMemoryHasALossUnlessACheckpointHasItsLastHooks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const save, closing = `        step("save", session)`, `        step("close", session)`
	const slowStop = "        try:\n            time.sleep(60)\n        finally:\n            time.sleep(1)"
	for name, c := range map[string]struct{ hook, code, slots, want string }{
		"quick hooks":              {save, save, "1", "kept"},
		"a save that raises":       {save, "        raise ValueError", "1", "kept, with a loss"},
		"a save that is late":      {save, slowStop, "1", "kept, with a loss"},
		"a close that raises":      {closing, "        assert not moved", "1", "kept, with a loss"},
		"a close that is killed":   {closing, "        time.sleep(60 if moved else 0)", "2", "kept, with a loss"},
		"a death in another close": {closing, "        __import__('os')._exit(1)", "1", "kept, with a loss"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			adapter := p.adapter(t, "carrying.py")
			rewrite(t, adapter, c.hook, c.code)
			set := knobs("slots="+c.slots, "move_without_save=true")
			if c.code == slowStop {
				set = append(set, knobs("save_timeout=500ms", "cancel_grace=20s", "shutdown_timeout=10s")...)
			}
			caller := dial(t, p.serve(t, adapter, append(set, "--workers", "1", "--data-dir", filepath.Join(p.dir, "data"))...))
			sessions := []string{"ann", "bob"}
			for _, id := range sessions {
				if err := caller.Call(t.Context(), "count", map[string]any{"uses_memory": true}, nil, snakepit.Session(id)); err != nil {
					t.Fatal(err)
				}
			}
			if err := caller.Reload(t.Context(), "", nil); err != nil {
				t.Fatal(err)
			}
			for _, want := range []string{c.want, "kept"} {
				for _, id := range sessions {
					if got, err := snakepit.Call[string](t.Context(), caller, "memory", nil, snakepit.Session(id)); err != nil || got != want {
						t.Errorf("the memory of %s is %s, %v, want %s", id, got, err, want)
					}
				}
			}
		})
	}
}

func TestMemoryHasALossUnlessAStopHasEndedItsResources(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for code, want := range map[string]string{
		"pass":             "last used",
		"raise ValueError": "used loss",
		"raise errors.InvalidArgumentsError('x')": "used loss",
		"os._exit(1)": "used loss",
	} {
		t.Run(code[:4], func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			adapter := p.adapter(t, "endwrites.py")
			rewrite(t, adapter, "    end()\n", "    "+code+"\n")
			args := append(knobs("session_durability=sync"), "--workers", "1", "--data-dir", filepath.Join(p.dir, "data"))
			first, sessions := p.serve(t, adapter, args...), []string{"ann", "bob"}
			for _, id := range sessions {
				if err := dial(t, first).Call(t.Context(), "use", nil, nil, snakepit.Session(id)); err != nil {
					t.Fatal(err)
				}
			}
			first.stop(t, syscall.SIGTERM)
			caller := dial(t, p.serve(t, adapter, args...))
			for _, id := range sessions {
				if got, err := snakepit.Call[string](t.Context(), caller, "memory", nil, snakepit.Session(id)); err != nil || got != want {
					t.Errorf("%s: the memory of %s has %q, %v, want %q", code, id, got, err, want)
				}
			}
		})
	}
}

func TestMemoryHasALossIfItsHooksGetNoSlotWithinTheGrace(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter := p.adapter(t, "carrying.py")
	const begin = `        step("call", ctx.session)`
	rewrite(t, adapter, begin, "        self.ballast = b'x' * (400 << 20)\n"+begin)
	set := knobs("session_durability=sync", "slots=1", "max_memory=300MiB", "memory_grace=1s")
	c := dial(t, p.serve(t, adapter, append(set, "--workers", "1", "--data-dir", filepath.Join(p.dir, "data"))...))
	if err := c.Call(t.Context(), "count", map[string]any{"uses_memory": true}, nil, snakepit.Session("ann")); err != nil {
		t.Fatal(err)
	}
	defer p.hold(t, "call")()
	if err := c.Call(t.Context(), "count_slowly", nil, nil, snakepit.Session("bob")); !errdefs.MayHaveRun(err) || !strings.Contains(err.Error(), "went on for 1s") {
		t.Fatalf("the call that outlasts the grace gives %v", err)
	}
	if got, err := snakepit.Call[string](t.Context(), c, "memory", nil, snakepit.Session("ann")); err != nil || got != "kept, with a loss" {
		t.Errorf("the memory is %s, %v", got, err)
	}
}
