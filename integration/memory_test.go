//go:build integration

package integration_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// remembered is what diary.py tells of a session.
type remembered struct {
	PID     int         `json:"pid"`
	Entries []int       `json:"entries"`
	Sum     int         `json:"sum,omitempty"`
	Loss    *memoryLoss `json:"loss"`
}

type memoryLoss struct {
	Calls        int      `json:"calls"`
	IsExact      bool     `json:"is_exact"`
	StateIsNewer bool     `json:"state_is_newer"`
	Keys         []string `json:"keys"`
}

// diarist calls the tools of diary.py in one session.
type diarist struct {
	t       *testing.T
	client  *client.Client
	session string
	options []snakepit.CallOption
}

func (d diarist) try(tool string, args map[string]any) error {
	return d.client.Call(d.t.Context(), tool, args, nil, append(slices.Clone(d.options), snakepit.Session(d.session))...)
}

func (d diarist) do(tool string, args map[string]any) {
	d.t.Helper()
	if err := d.try(tool, args); err != nil {
		d.t.Fatalf("%s in session %s: %v", tool, d.session, err)
	}
}

func (d diarist) add(entries ...int) {
	d.t.Helper()
	for _, entry := range entries {
		d.do("add", map[string]any{"entry": entry})
	}
}

func (d diarist) read() remembered {
	d.t.Helper()
	got, err := snakepit.Call[remembered](d.t.Context(), d.client, "read", nil, snakepit.Session(d.session), snakepit.Idempotent())
	if err != nil {
		d.t.Fatalf("read session %s: %v", d.session, err)
	}
	return got
}

// want fails the test unless the session has these entries, and is told of no loss.
func (d diarist) want(entries ...int) remembered {
	d.t.Helper()
	got, sum := d.read(), 0
	for _, entry := range entries {
		sum += entry
	}
	if !slices.Equal(got.Entries, entries) || got.Sum != sum || got.Loss != nil {
		d.t.Errorf("session %s has %v with the sum %d and the loss %+v, want %v", d.session, got.Entries, got.Sum, got.Loss, entries)
	}
	return got
}

// diaryHost is a host with a data directory that serves diary.py.
type diaryHost struct {
	*server
	place  *place
	client *client.Client
	knobs  []string
}

func (p *place) diaryHost(t *testing.T, knobs ...string) *diaryHost {
	t.Helper()
	h := &diaryHost{place: p, knobs: knobs}
	p.adapter(t, "diary.py")
	h.start(t)
	return h
}

func (h *diaryHost) start(t *testing.T) {
	t.Helper()
	args := []string{"--data-dir", h.dataDir()}
	for _, knob := range h.knobs {
		args = append(args, "--set", knob)
	}
	h.server = h.place.serve(t, filepath.Join(h.place.dir, "diary.py"), args...)
	h.client = dial(t, h.server)
}

func (h *diaryHost) dataDir() string { return filepath.Join(h.place.dir, "data") }

func (h *diaryHost) session(t *testing.T, id string, options ...snakepit.CallOption) diarist {
	t.Helper()
	return diarist{t: t, client: h.client, session: id, options: options}
}

// storedFiles lists the chunks and manifests in a data directory.
func storedFiles(dataDir string) (files []string) {
	const hashDigits = 32
	_ = filepath.WalkDir(filepath.Join(dataDir, "memory"), func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && len(e.Name()) > hashDigits { // A collection may remove files meanwhile.
			files = append(files, path)
		}
		return nil
	})
	return files
}

// killWorker kills a worker that a tool has named, and waits until it's gone.
func killWorker(t *testing.T, pid int) {
	t.Helper()
	worker, ok := identify(pid)
	if !ok {
		t.Fatalf("worker %d is gone", pid)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the killed worker lives", func() bool { return !worker.alive() })
}

func TestSyncMemoryKeepsEveryAnsweredCall(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=sync", "orphan_grace=0")
	d := h.session(t, "ann", snakepit.Affinity("strict_fail_fast"))
	d.add(1, 2)
	killWorker(t, d.want(1, 2).PID)
	d.want(1, 2)
	d.do("add_later", map[string]any{"entry": 3})
	pid := d.read().PID
	h.stop(t, syscall.SIGKILL)
	eventually(t, "the killed host's worker lives", func() bool { _, lives := identify(pid); return !lives })
	h.start(t)
	h.session(t, "ann").want(1, 2, 3)
}

func TestSyncMemoryMayBeLargerThanAPayload(t *testing.T) {
	t.Parallel()
	d := newPlace(t).diaryHost(t, "session_durability=sync", "max_payload=4KiB").session(t, "ann")
	d.do("fill_with_text", map[string]any{"size": 8 << 10})
	killWorker(t, d.read().PID)
	if got := d.read(); len(got.Entries) != 1 || got.Loss != nil {
		t.Errorf("after the worker's death: %v and %+v", got.Entries, got.Loss)
	}
}

func TestAsyncMemoryCountsWhatADeadWorkerHasLost(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=async", "checkpoint_interval=1h")
	d := h.session(t, "ann")
	d.add(1, 2)
	if err := h.client.Reload(t.Context(), "", nil); err != nil { // It takes the only checkpoint.
		t.Fatal(err)
	}
	pid := d.want(1, 2).PID
	d.add(3)
	d.do("add_with_state", map[string]any{"entry": 4})
	killWorker(t, pid)
	got := d.read()
	if l := got.Loss; !slices.Equal(got.Entries, []int{1, 2}) || l == nil || l.Calls != 3 || !l.IsExact || !l.StateIsNewer {
		t.Errorf("after three calls without a checkpoint: %v and %+v", got.Entries, l)
	}
	d.want(1, 2)
}

func TestCallThatDiesWithItsWorkerIsToldByItsStateAndIsNotCounted(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, losesHost := range map[string]bool{"under its host": false, "under the next host": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			h := p.diaryHost(t, "pool_size=1", "session_durability=sync", "orphan_grace=1m")
			pid := h.session(t, "other").read().PID
			args := map[string]any{"entry": 1, "begun": filepath.Join(p.dir, "begun"), "until": filepath.Join(p.dir, "end")}
			var calling sync.WaitGroup
			first := h.session(t, "ann", snakepit.CallID("first"))
			calling.Go(func() { _ = first.try("add_and_wait", args) }) // It ends with its worker or its client.
			p.awaitFile(t, "begun")
			if losesHost {
				h.stop(t, syscall.SIGKILL)
				_ = h.client.Close()
				h.start(t)
			}
			killWorker(t, pid)
			calling.Wait()
			got := h.session(t, "ann").read()
			if l := got.Loss; len(got.Entries) > 0 || l == nil || l.Calls != 0 || !l.StateIsNewer {
				t.Errorf("after a first call that has written the state: %v and %+v", got.Entries, l)
			}
		})
	}
}

func TestMemoryAfterTheLossOfHostAndWorker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=async", "checkpoint_interval=1h", "orphan_grace=0")
	h.session(t, "ann").add(1)
	h.stop(t, syscall.SIGTERM)
	h.start(t)
	d := h.session(t, "ann")
	pid := d.want(1).PID
	d.add(2)
	h.stop(t, syscall.SIGKILL)
	eventually(t, "the killed host's worker lives", func() bool { _, lives := identify(pid); return !lives })
	h.start(t)
	if got := h.session(t, "ann").read(); !slices.Equal(got.Entries, []int{1}) || got.Loss == nil || got.Loss.IsExact {
		t.Errorf("%v and %+v", got.Entries, got.Loss)
	}
}

func TestMemoryStaysInAWorkerThatOutlivesItsHost(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=async", "checkpoint_interval=1h", "orphan_grace=1m")
	h.session(t, "ann").add(1, 2)
	before := h.session(t, "ann").read().PID
	h.stop(t, syscall.SIGKILL)
	h.start(t)
	eventually(t, "the next host takes no checkpoint", func() bool { return len(storedFiles(h.dataDir())) > 0 })
	if after := h.session(t, "ann").want(1, 2).PID; after != before {
		t.Errorf("the session has gone from worker %d to %d", before, after)
	}
}

func TestCheckpointDoesNotWaitForAnotherSessionsCall(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	h := p.diaryHost(t, "pool_size=1", "session_durability=async", "checkpoint_interval=2s")
	h.session(t, "ann").add(1)
	end := filepath.Join(p.dir, "end")
	var waiting sync.WaitGroup
	waiting.Go(func() {
		if err := h.session(t, "bob").try("wait", map[string]any{"begun": filepath.Join(p.dir, "begun"), "until": end}); err != nil {
			t.Error(err)
		}
	})
	eventually(t, "there is no checkpoint", func() bool { return len(storedFiles(h.dataDir())) > 0 })
	if err := os.WriteFile(end, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	waiting.Wait()
}

func TestMemorySurvivesReloadsUnderLoad(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, durability := range []string{"async", "sync"} {
		t.Run(durability, func(t *testing.T) {
			t.Parallel()
			h := newPlace(t).diaryHost(t, "session_durability="+durability, "checkpoint_interval=300ms")
			var stop atomic.Bool
			var load sync.WaitGroup
			counts := make([]int, 4)
			for i := range counts {
				load.Go(func() { counts[i] = countInMemory(h.session(t, fmt.Sprint("s", i)), &stop) })
			}
			for range 2 {
				if err := h.client.Reload(t.Context(), "", nil); err != nil {
					t.Error(err)
				}
			}
			stop.Store(true)
			load.Wait()
			for i, n := range counts {
				if got := h.session(t, fmt.Sprint("s", i)).read(); len(got.Entries) != n || got.Sum != n || got.Loss != nil {
					t.Errorf("after %d calls: %d entries, the sum %d, the loss %+v", n, len(got.Entries), got.Sum, got.Loss)
				}
			}
			h.stop(t, syscall.SIGTERM)
			if strings.Contains(h.stderr.String(), "without the last checkpoints") {
				t.Errorf("a worker's last checkpoint has failed:\n%s", h.stderr)
			}
		})
	}
}

// countInMemory adds the entry 1 until stop is set, checks each count, and returns the last.
func countInMemory(d diarist, stop *atomic.Bool) (n int) {
	for !stop.Load() {
		got, err := snakepit.Call[int](d.t.Context(), d.client, "add", map[string]any{"entry": 1}, snakepit.Session(d.session))
		if err != nil || got != n+1 {
			d.t.Errorf("call %d of session %s gave %d, %v", n+1, d.session, got, err)
			return n
		}
		n++
	}
	return n
}

func TestConcurrentCallsShareTheMemory(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "slots=2", "session_durability=async", "checkpoint_interval=1ms")
	d := h.session(t, "ann", snakepit.Concurrent())
	const callers, calls = 6, 20 // More callers than one worker has slots, so the first calls run on both.
	var load sync.WaitGroup
	for range callers {
		load.Go(func() {
			for range calls {
				if err := d.try("add_twice", map[string]any{"entry": 0}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	load.Wait()
	got := d.read()
	if len(got.Entries) != 2*callers*calls || got.Loss != nil {
		t.Fatalf("%d entries, and the loss %+v", len(got.Entries), got.Loss)
	}
	killWorker(t, got.PID)
	if got = d.read(); len(got.Entries)%2 != 0 {
		t.Errorf("a checkpoint was taken in the middle of a call: %d entries", len(got.Entries))
	}
}

func TestLongCallOfAConcurrentSessionDelaysOnlyItsCheckpoint(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	h := p.diaryHost(t, "pool_size=1", "slots=2", "session_durability=async", "checkpoint_interval=1ms")
	d := h.session(t, "ann", snakepit.Concurrent())
	end := filepath.Join(p.dir, "end")
	var waiting sync.WaitGroup
	waiting.Go(func() {
		if err := d.try("wait", map[string]any{"begun": filepath.Join(p.dir, "begun"), "until": end}); err != nil {
			t.Error(err) // Its deadline passes if each of the other calls is held back for a checkpoint.
		}
	})
	p.awaitFile(t, "begun")
	d.add(make([]int, 200)...)
	if files := storedFiles(h.dataDir()); len(files) > 0 {
		t.Errorf("a checkpoint was taken during a call: %v", files)
	}
	if err := os.WriteFile(end, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	waiting.Wait()
	eventually(t, "there is no checkpoint", func() bool { return len(storedFiles(h.dataDir())) > 0 })
}

func TestSleepingSessionWakesWithItsResources(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	s := p.serve(t, p.adapter(t, "pen.py"), "--set", "sleep_after=1ms", "--set", "session_durability=async", "--set", "checkpoint_interval=1h")
	d := diarist{t: t, client: dial(t, s), session: "ann"}
	closed := filepath.Join(p.dir, "closed-ann")
	for entry := range 3 {
		_ = os.Remove(closed) // It isn't there at first.
		d.add(entry)
		eventually(t, "the session stays awake", func() bool { _, err := os.Stat(closed); return err == nil })
	}
	if got := d.read(); !slices.Equal(got.Entries, []int{0, 1, 2}) {
		t.Errorf("the session has %v", got.Entries)
	}
}

func TestClosedSessionLeavesNoMemory(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "pool_size=1", "session_durability=sync")
	d := h.session(t, "ann")
	for range 3 {
		d.want()
		d.add(1, 2)
		if err := h.client.CloseSession(t.Context(), "ann"); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "files of a closed session stay", func() bool { return len(storedFiles(h.dataDir())) == 0 })
}

func TestMemoryBeyondItsLimitIsRefusedUntilItShrinks(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "max_session_memory=1MiB", "session_durability=async", "checkpoint_interval=1ms")
	d := h.session(t, "ann")
	d.add(1)
	_ = d.try("fill", map[string]any{"size": 2 << 20}) // Its own checkpoint may be the one that is refused.
	var err error
	eventually(t, "calls go on beyond the limit", func() bool { err = d.try("read", nil); return err != nil })
	if errdefs.ReasonOf(err) != errdefs.PayloadTooLarge || !errdefs.MayHaveRun(err) || !strings.Contains(fmt.Sprint(err, errdefs.Of(err).Hint), "max_session_memory") {
		t.Errorf("the refusal is %v", err)
	}
	d.do("remove", map[string]any{"key": "filling"})
	d.want(1)
}

func TestWhatCannotBePickledIsNamedAndTheLastCheckpointIsKept(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=sync")
	d := h.session(t, "ann")
	d.add(1)
	pid := d.read().PID
	if err := d.try("hide_lock", nil); errdefs.ReasonOf(err) != errdefs.InvalidResult || !strings.Contains(err.Error(), "box") {
		t.Errorf("a lock in the memory: %v", err)
	}
	killWorker(t, pid)
	if got := d.read(); !slices.Equal(got.Entries, []int{1}) || got.Loss == nil || len(got.Loss.Keys) != 0 {
		t.Errorf("%v and %+v", got.Entries, got.Loss)
	}
}

func TestFailedCheckpointIsToldAlthoughTheToolHasRaised(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=sync")
	d := h.session(t, "ann")
	d.add(1)
	told := errdefs.Of(d.try("hide_lock_and_raise", nil))
	if told.Reason != errdefs.InvalidResult || !strings.Contains(told.Message, "box") || !strings.Contains(told.Message, "wrong PIN") {
		t.Errorf("the caller gets %v", told)
	}
	if public := told.PublicText(); strings.Contains(public, "wrong PIN") || !strings.Contains(public, "the tool has failed too") {
		t.Errorf("a token gets %q", public)
	}
}

func TestDamagedCheckpointIsAnErrorAndIsKept(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=sync")
	d := h.session(t, "ann")
	d.add(1)
	killWorker(t, d.read().PID)
	files := storedFiles(h.dataDir())
	flip := func() {
		for _, file := range files {
			if data, err := os.ReadFile(file); err == nil && len(data) > 100_000 { // the array
				data[0] ^= 1
				if err := os.WriteFile(file, data, 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	flip()
	eventually(t, "the damage isn't named", func() bool {
		err := d.try("read", nil)
		if err == nil {
			t.Fatal("a damaged checkpoint was loaded")
		}
		return strings.Contains(err.Error(), "chunk") && !errdefs.MayHaveRun(err)
	})
	flip()
	d.want(1)
}
