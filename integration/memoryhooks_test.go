//go:build integration && linux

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
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// wantCount calls the tool of saving.py in the session ann, whose count is right only if each hook has run in its turn.
func wantCount(t *testing.T, c *client.Client, want int) {
	t.Helper()
	if got, err := snakepit.Call[int](t.Context(), c, "count", nil, snakepit.Session("ann")); err != nil || got != want {
		t.Errorf("the session counts %d, %v, want %d", got, err, want)
	}
}

// hold makes a step of saving.py or pen.py wait, until release is called.
func (p *place) hold(t *testing.T, step string) (release func()) {
	t.Helper()
	path := filepath.Join(p.dir, "hold-"+step)
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return func() { _ = os.Remove(path) } // A test that needs the step's end fails without it.
}

func TestRestoreHookThatAnEarlierHostHasLeftUndoneRunsUnderTheNext(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, next := range []string{"call", "sleep", "close"} {
		t.Run(next, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			adapter, data := p.adapter(t, "saving.py"), filepath.Join(p.dir, "data")
			args := []string{"--workers", "1", "--data-dir", data, "--set", "orphan_grace=1m"}
			s := p.serve(t, adapter, append(args, "--set", "sleep_after=1ms")...)
			c := dial(t, s)
			wantCount(t, c, 1)
			p.awaitSleep(t, data, "ann")
			release := p.hold(t, "restore")
			var calling sync.WaitGroup
			calling.Go(func() { _ = c.Call(t.Context(), "count", nil, nil, snakepit.Session("ann")) }) // It ends with its client.
			p.awaitFile(t, "begun-restore")
			s.stop(t, syscall.SIGKILL)
			_ = c.Close()
			calling.Wait()
			p.awaitFile(t, "ended-restore") // The loss of the host interrupts the hook.
			release()
			if next == "sleep" {
				args = append(args, "--set", "sleep_after=1ms")
			}
			c = dial(t, p.serve(t, adapter, args...))
			switch next {
			case "sleep":
				p.awaitSleep(t, data, "ann")
			case "close":
				p.must(t, "sessions", "close", "ann", "--data-dir", data)
				p.awaitFile(t, "closed-ann-1")
				return
			}
			wantCount(t, c, 2)
			wantCount(t, c, 3)
		})
	}
}

func TestNodeThatIsUpgradedLetsASessionFallAsleepAndPassesNewOnesOn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	nodes := p.clusterOf(t, p.adapter(t, "saving.py"), "sleep_after=1ms", "http_listen=0", "save_timeout=1m")
	data, door := filepath.Join(p.dir, "n1"), doors{p, decode[observed](t, nodes[0].ready)}
	token := door.token(t, "shop", "--data-dir", data)
	c, release := diaristOn(t, nodes[0], "ann").client, p.hold(t, "save")
	wantCount(t, c, 1)
	p.awaitFile(t, "begun-save")
	var upgrading sync.WaitGroup
	var pid int
	upgrading.Go(func() { pid = decode[map[string]int](t, p.must(t, "upgrade", "--data-dir", data, "-o", "json"))["pid"] })
	eventually(t, "the node doesn't pause", func() bool {
		return strings.Contains(p.must(t, "cluster", "status", "--data-dir", filepath.Join(p.dir, "n2")), "pausing")
	})
	var calling sync.WaitGroup
	for _, header := range []string{"Snakepit-Session: bob", "Snakepit-Session: eve|Idempotency-Key: first"} {
		calling.Go(func() {
			door.want(t, token, "POST /v1/tools/count", header+"|Snakepit-Timeout: 20s", "200 application/json 1")
		})
	}
	calling.Wait()
	release()
	upgrading.Wait()
	defer p.stopHost(t, pid)
	wantCount(t, diaristOn(t, nodes[1], "ann").client, 2)
}

func TestCloserWhoseDeadlineStopsTheLastWakeLeavesTheSessionOpen(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	data := filepath.Join(p.dir, "data")
	c := dial(t, p.serve(t, p.adapter(t, "saving.py"), "--workers", "1", "--data-dir", data, "--set", "sleep_after=1ms"))
	wantCount(t, c, 1)
	p.awaitSleep(t, data, "ann")
	release := p.hold(t, "restore")
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := c.CloseSession(ctx, "ann"); errdefs.ReasonOf(err) != errdefs.Deadline {
		t.Errorf("the close gives %v", err)
	}
	release()
	wantCount(t, c, 2)
}

func TestMoversDeadlineDoesNotCutTheEndOfAResource(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	d, otherNode := p.sessionWithPen(t)
	release := p.hold(t, "end")
	eventually(t, "the resource's end doesn't begin", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		_, err := d.client.MoveSession(ctx, "ann", otherNode)
		_, missing := os.Stat(filepath.Join(p.dir, "begun-end"))
		return err != nil && missing == nil
	})
	release()
	if ends := d.ends(); ends != 1 {
		t.Errorf("the memory counts %d ends of the resource", ends)
	}
}

func TestConcurrentSessionThatSeveralCallsWakeKeepsWhatItsHooksCarry(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	data := filepath.Join(p.dir, "data")
	set := knobs("sleep_after=1ms", "slots=4", "worker_profile=thread")
	c := dial(t, p.serve(t, p.adapter(t, "saving.py"), append(set, "--workers", "1", "--data-dir", data)...))
	const rounds, calls = 4, 4
	for range rounds {
		var calling sync.WaitGroup
		for range calls {
			calling.Go(func() {
				if err := c.Call(t.Context(), "count", nil, nil, snakepit.Session("ann"), snakepit.Concurrent()); err != nil {
					t.Error(err)
				}
			})
		}
		calling.Wait()
		p.awaitSleep(t, data, "ann")
	}
	wantCount(t, c, rounds*calls+1)
}

func TestSessionsThatQueueForSleepKeepWhatTheirHooksCarry(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	c := dial(t, p.serve(t, p.adapter(t, "saving.py"), "--workers", "1", "--set", "sleep_after=1ms"))
	const sessions, rounds = 60, 12
	for round := 1; round <= rounds; round++ {
		for i := range sessions {
			id := fmt.Sprint("s", i)
			if got, err := snakepit.Call[int](t.Context(), c, "count", nil, snakepit.Session(id)); err != nil || got != round {
				t.Fatalf("session %s counts %d, %v, want %d", id, got, err, round)
			}
		}
		p.awaitFile(t, fmt.Sprintf("moved-%s-%d", "s0", round)) // Most others still wait for their sleep.
	}
}

func TestWhatTheOpenHookWritesIsKeptAlthoughTheFirstCallIsRefused(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	c := dial(t, p.serve(t, p.adapter(t, "saving.py"), "--workers", "1"))
	err := c.Call(t.Context(), "is_opened", map[string]any{"unknown": 1}, nil, snakepit.Session("primed"))
	if errdefs.ReasonOf(err) != errdefs.InvalidArguments {
		t.Fatal(err)
	}
	if err := snakepit.CopySession(t.Context(), c, "primed", "copy"); err != nil {
		t.Fatal(err)
	}
	if got, err := snakepit.Call[bool](t.Context(), c, "is_opened", nil, snakepit.Session("copy")); err != nil || !got {
		t.Errorf("the copy answers %t, %v", got, err)
	}
}

func TestCopyRunsTheOpenHookThatHasFailedForItsSource(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	c := dial(t, p.serve(t, p.adapter(t, "saving.py"), "--workers", "1"))
	if err := c.Call(t.Context(), "count", nil, nil, snakepit.Session("unopened")); errdefs.ReasonOf(err) != errdefs.PythonException {
		t.Fatal(err)
	}
	if err := snakepit.CopySession(t.Context(), c, "unopened", "ann"); err != nil {
		t.Fatal(err)
	}
	wantCount(t, c, 1)
	if got, err := snakepit.Call[bool](t.Context(), c, "has_loss", nil, snakepit.Session("ann")); err != nil || got {
		t.Errorf("the copy is told of a loss: %t, %v", got, err)
	}
}

func TestWhatTheSaveHookHasGivenOutlivesAHostThatDiesInTheCloseHook(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter, release := p.adapter(t, "saving.py"), p.hold(t, "close")
	args := []string{"--workers", "1", "--data-dir", filepath.Join(p.dir, "data"), "--set", "orphan_grace=1m"}
	s := p.serve(t, adapter, append(args, "--set", "sleep_after=1ms")...)
	wantCount(t, dial(t, s), 1)
	p.awaitFile(t, "begun-close")
	s.stop(t, syscall.SIGKILL)
	release()
	wantCount(t, dial(t, p.serve(t, adapter, args...)), 2)
}

func TestSessionWithoutAMemoryIsNotSavedAgainAfterItsCloseHook(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter, release := p.adapter(t, "saving.py"), p.hold(t, "close")
	args := []string{"--workers", "1", "--data-dir", filepath.Join(p.dir, "data"), "--set", "orphan_grace=1m", "--set", "worker_per_session=true"}
	count := func(c *client.Client) int {
		n, err := snakepit.Call[int](t.Context(), c, "count_without_memory", nil, snakepit.Session("ann"))
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	s := p.serve(t, adapter, args...)
	c := dial(t, s)
	count(c)
	sessions, err := c.Sessions(t.Context(), "")
	if err != nil || len(sessions) != 1 {
		t.Fatal(sessions, err)
	}
	var draining sync.WaitGroup
	draining.Go(func() { _ = c.DrainWorker(t.Context(), sessions[0].GetWorker()) }) // It ends with its client.
	p.awaitFile(t, "begun-close")
	s.stop(t, syscall.SIGKILL)
	_ = c.Close()
	draining.Wait()
	release()
	c = dial(t, p.serve(t, adapter, args...))
	if err := c.DrainWorker(t.Context(), sessions[0].GetWorker()); err != nil {
		t.Fatal(err)
	}
	if got := count(c); got != 2 {
		t.Errorf("the session counts %d", got)
	}
}

func TestSessionIsToldThatTheEndOfItsResourceWasCutShort(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const withHook = "from snakepit import Adapter\n\n\nclass Pens(Adapter):\n    async def on_session_close(self, session, moved): ...\n\n\n@dataclass"
	for name, before := range map[string]string{"alone": "@dataclass", "before an async hook": withHook} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			adapter, data, release := p.adapter(t, "pen.py"), filepath.Join(p.dir, "data"), p.hold(t, "end")
			rewrite(t, adapter, "@dataclass", before)
			d := diarist{t: t, client: dial(t, p.serve(t, adapter, "--workers", "1", "--data-dir", data, "--set", "sleep_after=1ms")), session: "ann"}
			d.add(1)
			p.awaitSleep(t, data, "ann")
			release()
			if got, err := snakepit.Call[bool](t.Context(), d.client, "has_lost", nil, snakepit.Session("ann")); err != nil || !got {
				t.Errorf("the session answers %t, %v", got, err)
			}
		})
	}
}

func TestSessionWithAMemoryStaysWhileItsWorkerHasNoSlotForItsHooks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter, set := p.adapter(t, "saving.py"), knobs("save_timeout=1s", "queue_timeout=1s")
	first := p.memberOn(t, "n1", seat{address: program.FreeAddress(t), machine: "n1", adapter: adapter, more: set})
	c := diaristOn(t, first, "ann").client
	wantCount(t, c, 1)
	second := p.memberOn(t, "n2", seat{address: program.FreeAddress(t), machine: "n2", adapter: adapter, more: set}, first)
	release := p.hold(t, "block")
	var blocking sync.WaitGroup
	blocking.Go(func() { _ = c.Call(t.Context(), "block", nil, nil, snakepit.Session("bob")) }) // Only its slot matters.
	p.awaitFile(t, "begun-block")
	move := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := c.MoveSession(ctx, "ann", second.ID)
		return err
	}
	eventually(t, "the move doesn't wait", func() bool { return errdefs.ReasonOf(move()) == errdefs.Deadline })
	release()
	blocking.Wait()
	eventually(t, "the session can't move", func() bool { return move() == nil })
	wantCount(t, c, 2)
}

func TestSessionIsToldThatAStopHadNoSlotForTheEndOfItsResource(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter := p.adapter(t, "pen.py")
	args := append(knobs("shutdown_timeout=1s", "queue_timeout=1s"), "--workers", "1", "--data-dir", filepath.Join(p.dir, "data"))
	s := p.serve(t, adapter, args...)
	c := dial(t, s)
	diarist{t: t, client: c, session: "ann"}.add(1)
	diarist{t: t, client: c, session: "bob"}.ends() // It takes no resource.
	p.occupy(t, c)
	s.stop(t, syscall.SIGTERM)
	_ = c.Close()
	c = dial(t, p.serve(t, adapter, args...))
	for session, want := range map[string]bool{"ann": true, "bob": false} {
		if got, err := snakepit.Call[bool](t.Context(), c, "has_lost", nil, snakepit.Session(session)); err != nil || got != want {
			t.Errorf("session %s answers %t, %v", session, got, err)
		}
	}
}

func TestBusyWorkerHoldsUpNoOtherWorkersSessionsWhenTheirNodeStops(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter := p.adapter(t, "saving.py")
	more := append(knobs("shutdown_timeout=8s"), "--workers", "2")
	first := p.memberOn(t, "n1", seat{address: program.FreeAddress(t), machine: "n1", adapter: adapter, more: more})
	c := diaristOn(t, first, "").client
	count := func(c *client.Client, session string) int {
		got, err := snakepit.Call[int](t.Context(), c, "count", nil, snakepit.Session(session))
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	const sessions = 80
	for i := range sessions {
		count(c, fmt.Sprint("s", i))
	}
	second := p.memberOn(t, "n2", seat{address: program.FreeAddress(t), machine: "n2", adapter: adapter}, first)
	p.memberOn(t, "n3", seat{address: program.FreeAddress(t), machine: "n3", adapter: adapter}, first)
	p.awaitThreeVoters(t)
	records, err := c.Sessions(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer p.hold(t, "block")()
	var blocking sync.WaitGroup
	defer blocking.Wait()
	blocking.Go(func() { _ = c.Call(t.Context(), "block", nil, nil, snakepit.Session(records[0].GetId())) }) // Only its slot matters.
	p.awaitFile(t, "begun-block")
	first.stop(t, syscall.SIGTERM)
	_ = c.Close()
	c = diaristOn(t, second, "").client
	for _, r := range records {
		if r.GetWorker() != records[0].GetWorker() && count(c, r.GetId()) != 2 {
			t.Errorf("session %s has moved without its count", r.GetId())
		}
	}
}

func TestRestoreHookThatSucceedsAfterItsCallHasLeftKeepsItsBytes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, sleepAfter := range []string{"1ms", "1s"} { // With the first, the session sleeps before its next call.
		t.Run(sleepAfter, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			data := filepath.Join(p.dir, "data")
			c := dial(t, p.serve(t, p.adapter(t, "saving.py"), "--workers", "1", "--data-dir", data, "--set", "sleep_after="+sleepAfter))
			count := func(ctx context.Context) (int, error) {
				return snakepit.Call[int](ctx, c, "count", nil, snakepit.Session("stubborn"))
			}
			if _, err := count(t.Context()); err != nil {
				t.Fatal(err)
			}
			p.awaitSleep(t, data, "stubborn")
			release := p.hold(t, "restore")
			ctx, cancel := context.WithCancel(t.Context())
			var calling sync.WaitGroup
			calling.Go(func() { _, _ = count(ctx) }) // It's cancelled.
			p.awaitFile(t, "begun-restore")
			cancel()
			calling.Wait()
			p.awaitFile(t, "ended-restore")
			release()
			if sleepAfter == "1ms" {
				p.awaitSleep(t, data, "stubborn")
			}
			if got, err := count(t.Context()); err != nil || got != 2 {
				t.Errorf("the session counts %d, %v", got, err)
			}
		})
	}
}

func TestRestoreHookThatHasSucceededDoesNotGetItsBytesAgain(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter, args := p.adapter(t, "saving.py"), []string{"--workers", "1", "--data-dir", filepath.Join(p.dir, "data")}
	s := p.serve(t, adapter, args...)
	c := dial(t, s)
	wantCount(t, c, 1)
	if err := c.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	p.touch(t, "save-nothing")
	s.stop(t, syscall.SIGTERM) // The last checkpoint has what the restore hook has done.
	wantCount(t, dial(t, p.serve(t, adapter, args...)), -99)
}

func TestWhatTheRestoreHookWritesIsKeptAlthoughNoCallFollows(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, firstTool := range map[string]string{"in a copy": "count", "in a first checkpoint": "block"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			data := filepath.Join(p.dir, "data")
			c := dial(t, p.serve(t, p.adapter(t, "saving.py"), "--workers", "1", "--data-dir", data, "--set", "session_durability=async", "--set", "checkpoint_interval=100ms"))
			diarist{t: t, client: c, session: "filing"}.do(firstTool, nil)
			if err := c.Reload(t.Context(), "", nil); err != nil {
				t.Fatal(err)
			}
			eventually(t, "the session has no checkpoint", func() bool {
				return strings.Contains(p.must(t, "sessions", "show", "filing", "--data-dir", data), "copies")
			})
			if err := snakepit.CopySession(t.Context(), c, "filing", "copy"); err != nil {
				t.Fatal(err)
			}
			if got, err := snakepit.Call[bool](t.Context(), c, "is_opened", nil, snakepit.Session("copy")); err != nil || !got {
				t.Errorf("the copy answers %t, %v", got, err)
			}
		})
	}
}

// awaitSeals waits for the writes by which the records of idle sessions say that nothing is unsaved. They come
// after 30 s, and nothing else writes to the registry by then.
func awaitSeals(t *testing.T, data string) {
	t.Helper()
	quietAt := time.Now().Add(15 * time.Second)
	eventuallyWithin(t, time.Minute, "the idle sessions aren't sealed", func() bool {
		log, err := os.Stat(filepath.Join(data, "registry", "raft.tail"))
		return err == nil && log.ModTime().After(quietAt) && time.Since(log.ModTime()) > 2*time.Second
	})
}

func TestNextHostKeepsWhatTheRestoreHookOfAnIdleSessionHasWritten(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter, args := p.adapter(t, "saving.py"), []string{"--workers", "1", "--data-dir", filepath.Join(p.dir, "data"), "--set", "orphan_grace=1m"}
	args = append(args, knobs("session_durability=async")...) // Only then is an idle session sealed.
	s := p.serve(t, adapter, args...)
	c := dial(t, s)
	wantCount(t, c, 1)
	diarist{t: t, client: c, session: "filing"}.do("count", nil)
	if err := c.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	awaitSeals(t, filepath.Join(p.dir, "data"))
	s.stop(t, syscall.SIGKILL)

	s = p.serve(t, adapter, args...)
	c = dial(t, s)
	if err := snakepit.CopySession(t.Context(), c, "filing", "copy"); err != nil {
		t.Fatal(err)
	}
	if got, err := snakepit.Call[bool](t.Context(), c, "is_opened", nil, snakepit.Session("copy")); err != nil || !got {
		t.Errorf("the copy answers %t, %v", got, err)
	}
	p.touch(t, "save-nothing")
	s.stop(t, syscall.SIGTERM)
	wantCount(t, dial(t, p.serve(t, adapter, args...)), -99) // The saved bytes are spent.
}
