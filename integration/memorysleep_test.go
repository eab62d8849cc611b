//go:build integration

package integration_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// awaitSleep waits until a session has left its worker.
func (p *place) awaitSleep(t *testing.T, dataDir, session string) {
	t.Helper()
	eventually(t, "the session stays awake", func() bool {
		return strings.Contains(p.must(t, "sessions", "show", session, "--data-dir", dataDir), "asleep")
	})
}

func TestWhatTheSaveHookGivesSleepsWithItsSession(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter, data := p.adapter(t, "saving.py"), filepath.Join(p.dir, "data")
	args := []string{"--workers", "1", "--data-dir", data, "--set", "sleep_after=1ms", "--set", "orphan_grace=0"}
	s := p.serve(t, adapter, args...)
	c := dial(t, s)
	want := func(session string, count int) {
		t.Helper()
		got, err := snakepit.Call[int](t.Context(), c, "count", nil, snakepit.Session(session))
		if err != nil || got != count {
			t.Fatalf("session %s counts %d, %v, want %d", session, got, err, count)
		}
		p.awaitSleep(t, data, session)
	}
	want("ann", 1)
	want("ann", 2)
	s.stop(t, syscall.SIGKILL)
	c = dial(t, p.serve(t, adapter, args...))
	if err := snakepit.CopySession(t.Context(), c, "ann", "copy"); err != nil {
		t.Fatal(err)
	}
	want("copy", 3)
	want("ann", 3)

	if err := c.Call(t.Context(), "count", nil, nil, snakepit.Session("unsavable")); err != nil {
		t.Fatal(err)
	}
	p.awaitFile(t, "refused")
	if got, err := snakepit.Call[int](t.Context(), c, "count", nil, snakepit.Session("unsavable")); err != nil || got != 2 {
		t.Errorf("after a failed save hook the session counts %d, %v", got, err)
	}
}

func TestSessionThatEndsAsleepGetsItsCloseHook(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	data := filepath.Join(p.dir, "data")
	c := dial(t, p.serve(t, p.adapter(t, "hooked.py"), "--workers", "1", "--data-dir", data, "--set", "sleep_after=1ms", "--set", "session_ttl=4s"))
	for _, id := range []string{"expires", "closes"} {
		diarist{t: t, client: c, session: id}.add(1, 2)
		p.awaitFile(t, "moved-"+id+"-2")
	}
	if err := c.CloseSession(t.Context(), "closes"); err != nil {
		t.Fatal(err)
	}
	p.awaitFile(t, "closed-closes-2")
	p.awaitFile(t, "closed-expires-2")
	diarist{t: t, client: c, session: "expires"}.want()
}

// busyAndFreePools serves hooked.py in two pools of one worker, whose sessions sleep at once and expire soon.
func (p *place) busyAndFreePools(t *testing.T) *client.Client {
	t.Helper()
	adapter, data := p.adapter(t, "hooked.py"), filepath.Join(p.dir, "data")
	file := filepath.Join(p.dir, "pools.yaml")
	text := fmt.Sprintf("pool_size: 1\nsleep_after: 1ms\nsession_ttl: 3s\nqueue_timeout: 10m\npools:\n  busy: {adapter: %q}\n  free: {adapter: %[1]q}\n", adapter)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dial(t, p.servePools(t, "-c", file, "--data-dir", data))
}

// occupy takes a slot with a call of hooked.py's block, until the file "end" exists or the test ends.
func (p *place) occupy(t *testing.T, c *client.Client, options ...snakepit.CallOption) {
	t.Helper()
	var blocking sync.WaitGroup
	blocking.Go(func() { _ = c.Call(t.Context(), "block", nil, nil, options...) }) // only its slot matters
	t.Cleanup(func() {
		_ = os.WriteFile(filepath.Join(p.dir, "end"), nil, 0o600)
		blocking.Wait()
	})
	p.awaitFile(t, "begun")
}

func TestSessionThatExpiresAsleepInABusyPoolFreesItsID(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	c := p.busyAndFreePools(t)
	diarist{t: t, client: c, session: "ann", options: []snakepit.CallOption{snakepit.Pool("busy")}}.add(1)
	p.awaitFile(t, "moved-ann-1")
	details, err := c.SessionDetails(t.Context(), "ann")
	if err != nil {
		t.Fatal(err)
	}
	p.occupy(t, c, snakepit.Pool("busy"))
	again := diarist{t: t, client: c, session: "ann", options: []snakepit.CallOption{snakepit.Pool("free"), snakepit.Timeout(20 * time.Second)}}
	expiry := details.GetStatus().GetExpiresAt().AsTime() // Any earlier call under the id would count as a use.
	eventually(t, "the session doesn't expire", func() bool { return time.Now().After(expiry) })
	again.add(2) // It fails while the old session, which is of another pool, is open.
}

func TestBusyPoolHoldsUpNoExpiryInAnotherPool(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	c := p.busyAndFreePools(t)
	diarist{t: t, client: c, session: "ann", options: []snakepit.CallOption{snakepit.Pool("busy")}}.add(1)
	p.awaitFile(t, "moved-ann-1")
	p.occupy(t, c, snakepit.Pool("busy"))
	diarist{t: t, client: c, session: "bob", options: []snakepit.CallOption{snakepit.Pool("free")}}.add(1)
	p.awaitFile(t, "closed-bob-1")
}

func TestSessionWhoseCheckpointCannotBeLoadedCanBeClosed(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	adapter := p.adapter(t, "hooked.py")
	s := p.serve(t, adapter, "--workers", "1")
	d := diarist{t: t, client: dial(t, s), session: "ann"}
	d.add(1)
	rewrite(t, adapter, "Entry", "Renamed")
	if err := d.client.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	if err := d.client.CloseSession(t.Context(), "ann"); err != nil {
		t.Fatal(err)
	}
	d.want()
	s.stop(t, syscall.SIGTERM)
	if !strings.Contains(s.stderr.String(), "ends without on_session_close") {
		t.Errorf("the log doesn't name the missing hook:\n%s", s.stderr)
	}
}

func TestSessionWithoutACloseHookEndsInItsSleep(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	data := filepath.Join(p.dir, "data")
	adapter := p.adapter(t, "pen.py")
	s := p.serve(t, adapter, "--workers", "1", "--data-dir", data, "--set", "sleep_after=1ms")
	d := diarist{t: t, client: dial(t, s), session: "ann"}
	d.add(1)
	p.awaitSleep(t, data, "ann")
	if err := os.RemoveAll(filepath.Join(data, "memory", "chunks")); err != nil { // A wake would now fail.
		t.Fatal(err)
	}
	if err := d.client.CloseSession(t.Context(), "ann"); err != nil {
		t.Fatal(err)
	}
	s.stop(t, syscall.SIGTERM)
	if strings.Contains(s.stderr.String(), "ends without on_session_close") {
		t.Errorf("the session was woken:\n%s", s.stderr)
	}
}

func TestCloserThatGivesUpDuringTheLastWakeLeavesTheSessionOpen(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	c := dial(t, p.serve(t, p.adapter(t, "hooked.py"), "--workers", "1", "--set", "slots=2", "--set", "queue_timeout=1m"))
	d := diarist{t: t, client: c, session: "ann", options: []snakepit.CallOption{snakepit.Concurrent()}}
	d.add(1)
	d.do("keep_slow", nil)
	if err := c.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var closing sync.WaitGroup
	closing.Go(func() {
		if c.CloseSession(ctx, "ann") == nil {
			t.Error("the session was closed during its wake")
		}
	})
	p.awaitFile(t, "begun")
	cancel()
	closing.Wait()
	diarist{t: t, client: c, session: "bob"}.add(make([]int, 50)...) // The host sees the cancel meanwhile.
	if err := os.WriteFile(filepath.Join(p.dir, "end"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d.want(1)
}

func TestMemoryWhoseFilesAreMissingIsWrittenAgainBeforeItLeavesItsWorker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newPlace(t).diaryHost(t, "session_durability=sync")
	d := h.session(t, "ann")
	d.add(1, 2)
	for _, file := range storedFiles(h.dataDir()) {
		_ = os.Remove(file) // A collection may have been quicker.
	}
	if err := h.client.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	d.want(1, 2)
}

func TestCloseHookRunsAlthoughItsWorkerEndsDuringTheLastWake(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, command := range []string{"reload", "stop"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			data := filepath.Join(p.dir, "data")
			c := dial(t, p.serve(t, p.adapter(t, "hooked.py"), "--workers", "1", "--data-dir", data, "--set", "sleep_after=1ms"))
			diarist{t: t, client: c, session: "slow"}.add(1)
			p.awaitSleep(t, data, "slow")
			var ending sync.WaitGroup
			ending.Go(func() {
				if err := c.CloseSession(t.Context(), "slow"); err != nil {
					t.Error(err)
				}
			})
			p.awaitFile(t, "begun")
			ending.Go(func() { p.must(t, command, "--data-dir", data) })
			if command == "reload" {
				eventually(t, "no second worker starts", func() bool { return strings.Count(p.must(t, "workers", "--data-dir", data), "\n") > 2 })
			} else {
				eventually(t, "the host takes calls", func() bool {
					return errdefs.ReasonOf(c.Call(t.Context(), "nothing", nil, nil, snakepit.Timeout(50*time.Millisecond))) == errdefs.Draining
				})
			}
			if err := os.WriteFile(filepath.Join(p.dir, "end"), nil, 0o600); err != nil {
				t.Error(err)
			}
			ending.Wait()
			p.awaitFile(t, "closed-slow-1")
		})
	}
}

func TestSessionsThatFallAsleepLeaveRoomInTheQueue(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	c := dial(t, p.serve(t, p.adapter(t, "hooked.py"), "--workers", "1", "--set", "sleep_after=1ms", "--set", "queue_size=4"))
	for i := range 150 {
		diarist{t: t, client: c, session: fmt.Sprint("s", i)}.add(1)
	}
}
