//go:build integration

package integration_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func (p *place) awaitFile(t *testing.T, name string) {
	t.Helper()
	eventually(t, "there is no file "+name, func() bool { _, err := os.Stat(filepath.Join(p.dir, name)); return err == nil })
}

func rewrite(t *testing.T, path string, pairs ...string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, []byte(strings.NewReplacer(pairs...).Replace(string(text))), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestHooksFindTheMemoryOfTheirOwnSession(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	d := diarist{t: t, client: dial(t, p.serve(t, p.adapter(t, "hooked.py"), "--workers", "1")), session: "ann"}
	d.add(1, 2)
	if err := d.client.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	p.awaitFile(t, "moved-ann-2")
	d.add(3)
	d.want(1, 2, 3)
	for _, file := range []string{"closed-ann-3", "closed-ann-0"} {
		if err := d.client.CloseSession(t.Context(), "ann"); err != nil {
			t.Fatal(err)
		}
		p.awaitFile(t, file)
		d.do("nothing", nil) // The next session with this id uses its memory only in the close hook.
	}
}

func TestSessionThatSleptIsRestoredOnAReattachedWorker(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	adapter, data := p.adapter(t, "hooked.py"), filepath.Join(p.dir, "data")
	args := []string{"--workers", "1", "--data-dir", data, "--set", "orphan_grace=1m"}
	s := p.serve(t, adapter, append(args, "--set", "sleep_after=1ms")...)
	diarist{t: t, client: dial(t, s), session: "ann"}.add(1)
	p.awaitFile(t, "moved-ann-1")
	eventually(t, "the session doesn't sleep", func() bool { return strings.Contains(p.must(t, "sessions", "--data-dir", data), "asleep") })
	s.stop(t, syscall.SIGKILL)
	diarist{t: t, client: dial(t, p.serve(t, adapter, args...)), session: "ann"}.want(1)
}

func TestCheckpointThatNewCodeCannotLoadIsKeptForItsMigration(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter := p.adapter(t, "hooked.py")
	d := diarist{t: t, client: dial(t, p.serve(t, adapter, "--workers", "1")), session: "ann"}
	d.add(1, 2)
	change := func(pairs ...string) {
		rewrite(t, adapter, pairs...)
		if err := d.client.Reload(t.Context(), "", nil); err != nil {
			t.Fatal(err)
		}
	}
	change("Entry", "Renamed")
	for range 2 {
		if err := d.try("add", map[string]any{"entry": 3}); err == nil || !strings.Contains(err.Error(), "Entry") || errdefs.MayHaveRun(err) {
			t.Fatalf("a call under code that lacks a class: %v", err)
		}
	}
	change("    def setup(", `    def on_memory_migrate(self, session, checkpoint):
        return checkpoint.load(renamed={"hooked.Entry": Renamed})

    def setup(`)
	d.want(1, 2)
}

func TestCheckpointThatKillsWorkersIsNamedAndLeavesThePoolAlone(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter := p.adapter(t, "hooked.py")
	c := dial(t, p.serve(t, adapter, "--workers", "1", "--set", "queue_timeout=1m")) // Calls wait for each restart of the only worker.
	ann, bob := diarist{t: t, client: c, session: "ann"}, diarist{t: t, client: c, session: "bob"}
	ann.add(1)
	change := func(pairs ...string) {
		rewrite(t, adapter, pairs...)
		if err := c.Reload(t.Context(), "", nil); err != nil {
			t.Fatal(err)
		}
	}
	change("class Entry:\n", "class Entry:\n    __setstate__ = lambda *_: os._exit(7)\n")
	for range 6 {
		if err := ann.try("read", nil); err == nil || !strings.Contains(err.Error(), "in a row have died while they loaded it") || errdefs.MayHaveRun(err) {
			t.Fatalf("the call gives %v", err)
		}
	}
	bob.add(2)
	change("lambda *_: os._exit(7)", "lambda *_: time.sleep(0.6) or os._exit(7)")
	ann.options = []snakepit.CallOption{snakepit.Timeout(300 * time.Millisecond)}
	eventually(t, "deaths after the callers' deadlines don't count", func() bool {
		return strings.Contains(fmt.Sprint(ann.try("read", nil)), "in a row have died")
	})
	ann.options = nil
	change("__setstate__ = ", "unused = ")
	ann.want(1)
	bob.want(2)
}

func TestWorkersThatDieOfALoadDuringAReloadDoNotPauseTheSessionAfterIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter := p.adapter(t, "hooked.py")
	c := dial(t, p.serve(t, adapter, knobs("pool_size=1", "queue_timeout=1m")...))
	ann := diarist{t: t, client: c, session: "ann"}
	ann.add(1)
	const deadly = "    __setstate__ = lambda self, state: vars(self).update(state) if Path(__file__).with_name('end').exists() else os._exit(7)\n"
	correctAndReload(t, c, adapter, "class Entry:\n", "class Entry:\n"+deadly)
	beside := func(name string) string { return filepath.Join(filepath.Dir(adapter), name) }
	go func() { _, _ = snakepit.Call[any](t.Context(), c, "block", nil) }() // It only holds the reload up.
	eventually(t, "the call doesn't begin", func() bool { return os.Remove(beside("begun")) == nil })
	var hasReplaced atomic.Bool
	reloaded := make(chan error, 1)
	go func() {
		reloaded <- c.Reload(t.Context(), "", func(step *snakepitv1.ReloadResponse) { hasReplaced.Store(step.GetReplaced() > 0) })
	}()
	eventually(t, "no new worker starts", hasReplaced.Load)
	if err := ann.try("read", nil); !strings.Contains(fmt.Sprint(err), "in a row have died") {
		t.Errorf("during the reload: %v", err)
	}
	if err := errors.Join(os.WriteFile(beside("end"), nil, 0o600), <-reloaded); err != nil {
		t.Fatal(err)
	}
	ann.want(1)
}

func TestLoadThatHangsEndsWithStartTimeout(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for language, code := range map[string]string{"C": "sum(range(1 << 60))", "Python": "wait_for_end()"} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			adapter := p.adapter(t, "hooked.py")
			c := dial(t, p.serve(t, adapter, knobs("pool_size=1", "start_timeout=10s", "cancel_grace=200ms", "queue_timeout=1m")...))
			ann := diarist{t: t, client: c, session: "ann"}
			ann.add(1)
			hang := "    __setstate__ = lambda *_: " + code + "\n"
			correctAndReload(t, c, adapter, "class Entry:\n", "class Entry:\n"+hang)
			err := ann.try("read", nil)
			if !strings.Contains(fmt.Sprint(err), "hasn't loaded the session's memory within 10s") || errdefs.MayHaveRun(err) {
				t.Errorf("the call gives %v", err)
			}
			correctAndReload(t, c, adapter, hang, "")
			ann.want(1)
		})
	}
}

func TestSessionsSleepBeforeTheirWorkerReachesMaxMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	h := p.diaryHost(t, "pool_size=1", "max_memory=400MiB")
	const size = 8 << 20
	first := h.session(t, "s0")
	first.add(1)
	pid, sessions := first.read().PID, 1
	for !strings.Contains(p.must(t, "sessions", "--data-dir", h.dataDir()), "asleep") {
		h.session(t, fmt.Sprint("s", sessions)).do("fill", map[string]any{"size": size})
		sessions++
		if residentBytes(t, pid) > 330<<20 {
			eventually(t, "the worker stays near its limit", func() bool { return residentBytes(t, pid) < 320<<20 })
		}
	}
	if got := first.want(1); got.PID != pid {
		t.Errorf("the worker was replaced after %d sessions", sessions)
	}
}

func residentBytes(t *testing.T, pid int) int {
	t.Helper()
	var all, resident int
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err == nil {
		_, err = fmt.Sscan(string(text), &all, &resident)
	}
	if err != nil {
		t.Fatal(err)
	}
	return resident * os.Getpagesize()
}

func TestFullStoreFailsSyncCallsAndKeepsTheLastCheckpoint(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=sync", "max_memory_store=4MiB")
	d := h.session(t, "ann")
	d.add(1)
	pid := d.read().PID
	if err := d.try("fill", map[string]any{"size": 8 << 20}); errdefs.ReasonOf(err) != errdefs.DiskFull || !errdefs.MayHaveRun(err) {
		t.Errorf("a call beyond the store's limit: %v", err)
	}
	killWorker(t, pid)
	if got := d.read(); !slices.Equal(got.Entries, []int{1}) || got.Loss == nil || got.Loss.Calls != 1 {
		t.Errorf("%v and %+v", got.Entries, got.Loss)
	}
}

func TestFailedSyncCheckpointIsToldAfterTheEndOfItsHost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=sync", "max_memory_store=4MiB", "orphan_grace=0")
	d := h.session(t, "ann")
	d.add(1)
	if err := d.try("fill", map[string]any{"size": 8 << 20}); errdefs.ReasonOf(err) != errdefs.DiskFull {
		t.Errorf("a call beyond the store's limit: %v", err)
	}
	h.stop(t, syscall.SIGTERM)
	h.start(t)
	if got := h.session(t, "ann").read(); !slices.Equal(got.Entries, []int{1}) || got.Loss == nil {
		t.Errorf("%v and %+v", got.Entries, got.Loss)
	}
}

func TestHostWarnsOnceOfSyncSessionsThatGoOnWithAsync(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=sync")
	h.session(t, "ann").add(1)
	h.session(t, "bob").add(2)
	h.stop(t, syscall.SIGTERM)
	h.knobs = []string{"session_durability=async"}
	h.start(t)
	h.session(t, "ann").want(1)
	h.session(t, "bob").want(2)
	h.stop(t, syscall.SIGTERM)
	if log := h.stderr.String(); strings.Count(log, "goes on with async") != 1 {
		t.Error(log)
	}
}

func TestUpgradesLoseNoCallOfASessionWithMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, durability := range []string{"async", "sync"} {
		t.Run(durability, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			h := p.diaryHost(t, "session_durability="+durability, "checkpoint_interval=300ms")
			var stop atomic.Bool
			var load sync.WaitGroup
			counts := make([]int, 3)
			for i := range counts {
				load.Go(func() { counts[i] = countInMemory(h.session(t, fmt.Sprint("s", i)), &stop) })
			}
			var pid int
			for range 2 {
				pid = decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", h.dataDir(), "-o", "json"))["pid"]
			}
			stop.Store(true)
			load.Wait()
			if err := h.client.Reload(t.Context(), "", nil); err != nil {
				t.Error(err)
			}
			for i, n := range counts {
				if got := h.session(t, fmt.Sprint("s", i)).read(); len(got.Entries) != n || got.Loss != nil {
					t.Errorf("after %d calls: %d entries, and the loss %+v", n, len(got.Entries), got.Loss)
				}
			}
			p.stopHost(t, pid)
		})
	}
}

func TestUpgradeSavesTheMemoryInAWorkerThatDrains(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	data := filepath.Join(p.dir, "data")
	// Only a host with an HTTP door leaves its calls while a worker drains.
	args := []string{"--workers", "1", "--data-dir", data, "--set", "session_durability=async", "--set", "checkpoint_interval=1h", "--set", "upgrade_wait=1s", "--set", "http_listen=0"}
	c := dial(t, p.serve(t, p.adapter(t, "diary.py"), args...))
	d := diarist{t: t, client: c, session: "ann"}
	d.add(1, 2)
	end := filepath.Join(p.dir, "end")
	var beside sync.WaitGroup
	defer beside.Wait()
	beside.Go(func() { // Only its slot matters.
		_ = c.Call(t.Context(), "wait", map[string]any{"begun": filepath.Join(p.dir, "begun"), "until": end}, nil)
	})
	p.awaitFile(t, "begun")
	beside.Go(func() { _ = c.Reload(t.Context(), "", nil) }) // The upgrade may cut it short.
	eventually(t, "no worker drains", func() bool { return strings.Contains(p.must(t, "workers", "--data-dir", data), "draining") })
	pid := decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", data, "-o", "json"))["pid"]
	defer p.stopHost(t, pid)
	if err := os.WriteFile(end, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d.want(1, 2)
}

func TestUpgradeThatReplacesWorkersLetsTheirCallsEndAndKeepsTheMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, door := range map[string]string{"socket": "", "HTTP": "http_listen: 0\n"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			p.adapter(t, "diary.py")
			file, data := filepath.Join(p.dir, "host.yaml"), filepath.Join(p.dir, "data")
			configure := func(value string) {
				text := door + "session_durability: async\ncheckpoint_interval: 1h\npool_size: 1\npools:\n  diary: {adapter: diary.py, env: {Q: " + value + "}}\n"
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			configure("old")
			c := dial(t, p.servePools(t, "--config", file, "--data-dir", data))
			d := diarist{t: t, client: c, session: "ann"}
			d.add(1)
			configure("new")
			var beside sync.WaitGroup
			beside.Go(func() {
				args := map[string]any{"entry": 2, "begun": filepath.Join(p.dir, "begun")}
				if err := c.Call(t.Context(), "add_slowly", args, nil, snakepit.Session("ann")); err != nil {
					t.Error(err)
				}
			})
			p.awaitFile(t, "begun")
			defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", data, "-o", "json"))["pid"])
			beside.Wait()
			d.want(1, 2)
		})
	}
}

func TestSyncCallWithAnIDIsStoredBeforeItsAnswer(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=sync")
	pid := h.session(t, "ann").read().PID
	named := h.session(t, "ann", snakepit.CallID("first"))
	named.add(1)
	killWorker(t, pid)
	named.add(1)
	h.session(t, "ann").want(1)
}

func TestMemoryOutlivesTheRemovalOfItsPool(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	file := filepath.Join(p.dir, "host.yaml")
	const both = "reload_pools: true\nsession_durability: async\ncheckpoint_interval: 1h\npool_size: 1\npools:\n  other: {adapter: diary.py}\n  diary: {adapter: diary.py}\n"
	p.adapter(t, "diary.py")
	configure := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	configure(both)
	c := dial(t, p.servePools(t, "--config", file))
	d := diarist{t: t, client: c, session: "ann", options: []snakepit.CallOption{snakepit.Pool("diary")}}
	d.add(1, 2)
	for _, text := range []string{both[:strings.Index(both, "  diary")], both} {
		configure(text)
		if _, err := c.ReloadConfig(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	d.want(1, 2)
}

func TestWakeOutlastsTheCallThatHasBegunIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	h := p.diaryHost(t, "pool_size=1", "slots=2", "cancel_grace=1ms", "queue_timeout=1m")
	d, end := h.session(t, "ann"), filepath.Join(p.dir, "end")
	d.add(1)
	d.do("keep_slow", map[string]any{"begun": filepath.Join(p.dir, "begun"), "until": end})
	if err := h.client.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	pid := h.session(t, "bob").read().PID
	ctx, cancel := context.WithCancel(t.Context())
	var calling sync.WaitGroup
	calling.Go(func() {
		if err := h.client.Call(ctx, "read", nil, nil, snakepit.Session("ann")); errdefs.ReasonOf(err) != errdefs.Cancelled {
			t.Errorf("the cancelled call: %v", err)
		}
	})
	p.awaitFile(t, "begun")
	cancel()
	calling.Wait()
	h.session(t, "bob").add(make([]int, 50)...) // The host sees the cancel meanwhile.
	if err := os.WriteFile(end, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := d.want(1); got.PID != pid {
		t.Errorf("worker %d was replaced", pid)
	}
	if loads, err := os.ReadFile(filepath.Join(p.dir, "begun")); err != nil || len(loads) != 1 {
		t.Errorf("the checkpoint was unpickled %d times: %v", len(loads), err)
	}
}

func TestWakeOutlastsTheDeadlineOfItsCall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	h := p.diaryHost(t, "pool_size=1", "queue_timeout=1m")
	d, begun, end := h.session(t, "ann"), filepath.Join(p.dir, "begun"), filepath.Join(p.dir, "end")
	d.add(1)
	d.do("keep_slow", map[string]any{"begun": begun, "until": end})
	if err := h.client.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	hurried := h.session(t, "ann", snakepit.Timeout(300*time.Millisecond))
	for range 2 { // The second call begins after the first one's deadline.
		eventually(t, "no load begins", func() bool {
			err := hurried.try("read", nil)
			marks, _ := os.ReadFile(begun)
			return errdefs.ReasonOf(err) == errdefs.Deadline && len(marks) > 0
		})
	}
	if err := os.WriteFile(end, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d.want(1)
	if loads, err := os.ReadFile(begun); err != nil || len(loads) != 1 {
		t.Errorf("the checkpoint was unpickled %d times: %v", len(loads), err)
	}
}

func TestSyncResultOfAKilledHostIsAnsweredOnlyWithItsCheckpoint(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, losesWorker := range map[string]bool{"the worker lives": false, "the worker dies": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			h := p.diaryHost(t, "pool_size=1", "session_durability=sync", "orphan_grace=1m")
			h.session(t, "ann").add(1)
			pid := h.session(t, "ann").read().PID
			begun, end := filepath.Join(p.dir, "begun"), filepath.Join(p.dir, "end")
			args := map[string]any{"entry": 2, "begun": begun, "until": end}
			var calling sync.WaitGroup
			first := h.session(t, "ann", snakepit.CallID("second"))
			calling.Go(func() { _ = first.try("add_slow_to_save", args) }) // It ends with its client.
			p.awaitFile(t, "begun")
			h.stop(t, syscall.SIGKILL)
			_ = h.client.Close()
			calling.Wait()
			h.start(t)
			eventually(t, "the next host begins no checkpoint", func() bool { marks, _ := os.ReadFile(begun); return len(marks) > 1 })
			if losesWorker {
				killWorker(t, pid)
				h.session(t, "ann").read()
			} else if err := os.WriteFile(end, nil, 0o600); err != nil {
				t.Fatal(err)
			}
			err := h.session(t, "ann", snakepit.CallID("second")).try("add_slow_to_save", args)
			if losesWorker && (errdefs.ReasonOf(err) != errdefs.OutcomeUnknown || !strings.Contains(err.Error(), "memory may lack")) {
				t.Errorf("the repeated call gives %v, and the session has %v", err, h.session(t, "ann").read().Entries)
			}
			if losesWorker {
				defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", h.dataDir(), "-o", "json"))["pid"])
				if err := h.session(t, "ann", snakepit.CallID("second")).try("add_slow_to_save", args); errdefs.ReasonOf(err) != errdefs.OutcomeUnknown {
					t.Errorf("after an upgrade the repeated call gives %v", err)
				}
			}
			if !losesWorker {
				killWorker(t, pid)
				h.session(t, "ann").want(1, 2)
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
}

func TestNextHostRepeatsWhatSyncCallsWereAnswered(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	h := p.diaryHost(t, "pool_size=1", "session_durability=sync", "orphan_grace=1m")
	named := func(session, id string) diarist {
		return h.session(t, session, snakepit.CallID(id), snakepit.Timeout(20*time.Second))
	}
	hideLock := func(when string) {
		t.Helper()
		if err := named("bob", "lock").try("hide_lock", nil); errdefs.ReasonOf(err) != errdefs.InvalidResult {
			t.Errorf("%s the call that can't be stored gives %v", when, err)
		}
	}
	hideLock("at first")
	named("ann", "closed").add(1)
	if err := h.client.CloseSession(t.Context(), "ann"); err != nil {
		t.Fatal(err)
	}
	named("ann", "earlier").add(2)
	var calling sync.WaitGroup
	long, end := named("ann", "long"), filepath.Join(p.dir, "end")
	calling.Go(func() { _ = long.try("wait", map[string]any{"begun": filepath.Join(p.dir, "begun"), "until": end}) }) // It ends with its client.
	p.awaitFile(t, "begun")
	h.stop(t, syscall.SIGKILL)
	_ = h.client.Close()
	calling.Wait()
	h.start(t)

	named("ann", "closed").add(1)
	named("ann", "earlier").add(2) // It doesn't wait for the long call.
	if err := os.WriteFile(end, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	hideLock("after a crash")
	defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", h.dataDir(), "-o", "json"))["pid"])
	hideLock("after an upgrade")
	h.session(t, "ann").want(2)
}

func TestMemoryThatCannotLeaveItsWorkerTakesItsSessionThere(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	h := p.diaryHost(t, "pool_size=2", "slots=1", "max_session_memory=1MiB", "session_durability=async", "checkpoint_interval=1h")
	d, end := h.session(t, "ann", snakepit.Concurrent()), filepath.Join(p.dir, "end")
	var waiting sync.WaitGroup
	waiting.Go(func() {
		if err := d.try("wait", map[string]any{"begun": filepath.Join(p.dir, "begun"), "until": end}); err != nil {
			t.Error(err)
		}
	})
	p.awaitFile(t, "begun")
	d.do("fill", map[string]any{"size": 2 << 20}) // The home is busy, so this runs on the other worker.
	if err := os.WriteFile(end, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	waiting.Wait()
	d.do("remove", map[string]any{"key": "filling"})
	d.want()
}

func TestKeyThatCannotBePickledKeepsItsSessionAwakeAfterAnUpgrade(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	h := p.diaryHost(t, "pool_size=1", "sleep_after=1ms", "session_durability=async")
	d := h.session(t, "ann")
	d.do("hide_lock", nil)
	pid := decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", h.dataDir(), "-o", "json"))["pid"]
	defer p.stopHost(t, pid)
	for range 2 { // Two further sessions fall asleep meanwhile.
		h.session(t, "bob").add(1)
		p.awaitSleep(t, h.dataDir(), "bob")
	}
	d.do("remove", map[string]any{"key": "box"})
}
