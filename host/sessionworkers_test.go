package host_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func perSession(c *host.Config, l *drivertest.Launcher) {
	c.Pools[0].Settings.PerSession = true
	l.OnLaunch = func(context.Context, driver.Spec, int) error { time.Sleep(50 * time.Millisecond); return nil }
}

func perSessionWith(change func(*pool.Config)) func(*host.Config, *drivertest.Launcher) {
	return func(c *host.Config, l *drivertest.Launcher) {
		perSession(c, l)
		change(&c.Pools[0])
	}
}

// ranOn makes a call, and gives its worker.
func (r *rig) ranOn(req driver.Request) driver.WorkerID {
	r.Helper()
	req.Tool = "echo"
	c := r.open(req)
	if _, err := c.Recv(r.Context()); err != nil {
		r.Fatal(err)
	}
	return c.Worker()
}

// wantLive fails the test unless so many workers live once the pool is at rest.
func (r *rig) wantLive(n int) {
	r.Helper()
	time.Sleep(time.Minute)
	if s := r.settled(); len(r.launcher.Live()) != n || s.Ready != n || s.Size != n {
		r.Errorf("%d workers live, and %d of %d are ready; want %d", len(r.launcher.Live()), s.Ready, s.Size, n)
	}
}

func TestWorkersOfManySessionsAreStoppedInTurns(t *testing.T) {
	const sessions = 100
	var mu sync.Mutex
	var stopping, most, stopped int
	change := func(c *host.Config, l *drivertest.Launcher) {
		perSession(c, l)
		l.OnStop = func(*drivertest.Worker) error {
			mu.Lock()
			stopping++
			most = max(most, stopping)
			mu.Unlock()
			time.Sleep(time.Second)
			mu.Lock()
			defer mu.Unlock()
			stopping--
			stopped++
			return nil
		}
	}
	inBubble(t, change, func(r *rig) {
		for i := range sessions {
			r.ranOn(driver.Request{Session: driver.SessionID(fmt.Sprint("s", i))})
		}
	})
	if most != 32 || stopped < sessions {
		t.Errorf("%d workers were stopped, %d at once", stopped, most)
	}
}

func TestCallsWaitForWorkersThatAreSlowToStop(t *testing.T) {
	const bound, stopsAtOnce, waiting = 2, 32, 2
	change := func(c *host.Config, l *drivertest.Launcher) {
		perSession(c, l)
		c.Pools[0].SessionWorkers.Max = bound
		l.OnStop = func(*drivertest.Worker) error { time.Sleep(5 * time.Second); return nil }
	}
	inBubble(t, change, func(r *rig) {
		most := 0
		for range 300 {
			r.ranOn(driver.Request{})
			most = max(most, len(r.launcher.Live()))
		}
		if most > bound+stopsAtOnce+waiting {
			r.Errorf("%d workers have lived at once", most)
		}
		r.wantLive(waiting)
	})
}

func TestSessionHasAWorkerOfItsOwnUntilItEnds(t *testing.T) {
	inBubble(t, perSession, func(r *rig) {
		r.ready()
		var ann driver.WorkerID
		if took := timed(func() { ann = r.ranOn(driver.Request{Session: "ann"}) }); took > 0 {
			r.Errorf("the first call took %s, although a worker waited for it", took)
		}
		bob, plain := r.ranOn(driver.Request{Session: "bob"}), r.ranOn(driver.Request{})
		again := r.ranOn(driver.Request{Session: "ann", Affinity: driver.AffinityHint})
		if ann == bob || plain == ann || plain == bob || again != ann {
			r.Errorf("ann on %s and %s, bob on %s, no session on %s", ann, again, bob, plain)
		}
		r.wantLive(4)
		if err := r.CloseSession(r.Context(), "ann"); err != nil {
			r.Fatal(err)
		}
		if next := r.ranOn(driver.Request{Session: "ann"}); next == ann {
			r.Error("a new session has the worker of a closed one")
		}
		r.wantLive(4)
	})
}

func TestCrashesOfSessionsCountForNeitherBreakerNorBackoff(t *testing.T) {
	inBubble(t, perSessionWith(func(p *pool.Config) { p.Barrier.Taint = time.Hour }), func(r *rig) {
		neighbour := r.ranOn(driver.Request{Session: "bob"})
		took := timed(func() {
			for i := range 100 {
				r.fails(driver.Request{Tool: "crash", Session: []driver.SessionID{"ann", ""}[i%2]}, errdefs.WorkerCrashed)
			}
		})
		if took > 100*50*time.Millisecond || r.ranOn(driver.Request{Session: "bob"}) != neighbour {
			r.Errorf("100 crashes took %s, or cost the neighbour its worker", took)
		}
		r.wantLive(3)
	})
}

func TestSessionWorkersAreBoundedByPoolAndCaller(t *testing.T) {
	inBubble(t, perSessionWith(func(p *pool.Config) { p.SessionWorkers = pool.SessionWorkers{Max: 5, MaxPerCaller: 3} }), func(r *rig) {
		r.ready()
		var burst []<-chan error
		for i := range 10 {
			burst = append(burst, r.start(r.Context(), driver.Request{Tool: "echo", Session: driver.SessionID(fmt.Sprint("a", i)), Caller: "a"}))
		}
		for i, ended := range burst {
			if err := <-ended; i >= 3 {
				r.wantReason(err, errdefs.SessionQuota)
			}
		}
		r.ranOn(driver.Request{Session: "b1", Caller: "b"})
		r.ranOn(driver.Request{Session: "b2", Caller: "b"})
		if e := r.fails(driver.Request{Tool: "echo"}, errdefs.SessionQuota); e.MayHaveRun || !strings.HasSuffix(e.Hint, "max_session_workers") {
			r.Errorf("%+v", e)
		}
		r.ranOn(driver.Request{Session: "a0", Caller: "a"})
		if err := r.CloseSession(r.Context(), "a0"); err != nil {
			r.Fatal(err)
		}
		r.ranOn(driver.Request{Session: "a9", Caller: "a"})
		r.wantLive(7)
		if n := len(r.sessionsOf()); n != 5 {
			r.Errorf("%d sessions are recorded", n)
		}
	})
}

func TestBurstOfSessionsOutlastsTheQueueTimeout(t *testing.T) {
	inBubble(t, perSessionWith(func(p *pool.Config) { p.QueueTimeout = 100 * time.Millisecond }), func(r *rig) {
		var calls sync.WaitGroup
		for i := range 200 {
			calls.Go(func() { r.must(driver.Request{Tool: "echo", Session: driver.SessionID(fmt.Sprint(i))}) })
		}
		calls.Wait()
		r.wantLive(202)
	})
}

func TestReloadAndRecyclingSpareTheWorkersOfSessions(t *testing.T) {
	inBubble(t, perSessionWith(func(p *pool.Config) { p.Recycle = pool.Recycle{MaxAge: 7 * time.Second, MaxCalls: 1} }), func(r *rig) {
		ann := r.ranOn(driver.Request{Session: "ann"})
		r.wantLive(3)
		before := r.launcher.Live()
		if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
			r.Fatal(err)
		}
		bob := r.ranOn(driver.Request{Session: "bob"})
		if r.ranOn(driver.Request{Session: "ann"}) != ann || slices.Contains(before, r.launcher.Worker(bob)) {
			r.Error("ann has lost her worker, or bob has one from before the reload")
		}
		if err := r.DrainWorker(r.Context(), ann); err != nil || r.ranOn(driver.Request{Session: "ann"}) == ann {
			r.Errorf("a drain of ann's worker: %v", err)
		}
	})
}

func TestOtherSettingsReachTheWorkersOfSessionsOnceTheyStart(t *testing.T) {
	inBubble(t, perSession, func(r *rig) {
		r.launcher.OnLaunch = func(_ context.Context, spec driver.Spec, _ int) error {
			if spec.Settings.Sandbox == "wrong" {
				return errdefs.New(errdefs.StartFailed, "no such sandbox")
			}
			return nil
		}
		sandbox := func(policy string) *drivertest.Worker {
			if _, err := r.Reconfigure(r.Context(), mlWith(driver.WorkerSettings{PerSession: true, Sandbox: policy})); err != nil {
				r.Fatal(err)
			}
			r.wantNoDrain()
			return r.launcher.Worker(r.ranOn(driver.Request{Session: "ann"}))
		}
		first := r.launcher.Worker(r.ranOn(driver.Request{Session: "ann"}))
		if sandbox("wrong") != first {
			r.Error("a change that has failed costs the session its worker")
		}
		if got := sandbox("{}").Spec.Settings.Sandbox; got != "{}" {
			r.Errorf("the session's worker has the sandbox %q", got)
		}
	})
}

func (r *rig) wantNoDrain() {
	r.Helper()
	time.Sleep(time.Minute)
	if s := r.settled(); s.Draining > 0 {
		r.Errorf("%d workers still drain", s.Draining)
	}
}

func TestNextHostGivesASurvivorToItsOwnSessionAlone(t *testing.T) {
	s := newSpy()
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) { withRegistry(s)(c, l); perSession(c, l) }, func(r *rig) {
		homes := map[driver.SessionID]driver.WorkerID{}
		for _, id := range []driver.SessionID{"a", "b", "c"} {
			homes[id] = r.ranOn(driver.Request{Session: id})
		}
		r.wantLive(5)
		next := r.restart(s, perSession)
		if w := next.ranOn(driver.Request{Session: "d"}); r.launcher.Worker(w) != nil {
			r.Errorf("a new session has the survivor %s", w)
		}
		next.wantLive(6)
		for id, home := range homes {
			if now := next.ranOn(driver.Request{Session: id}); now != home {
				r.Errorf("session %s is on %s, and was on %s", id, now, home)
			}
		}
	})
}

func TestNoWorkerServesTwoSessionsWhateverHappens(t *testing.T) {
	t.Parallel()
	for seed := range uint64(30) {
		var mu sync.Mutex
		served := map[*drivertest.Worker]string{}
		watch := func(c *host.Config, l *drivertest.Launcher) {
			perSession(c, l)
			c.Pools[0].Spares, c.Pools[0].Recycle.MaxAge = int(seed%2), time.Second
			l.Slots = 1 + int(seed%3)
			l.Hooks = map[string]func(context.Context, *drivertest.Call) ([]byte, error){"session_close": takes(10 * time.Millisecond)}
			l.OnStart = func(w *drivertest.Worker, inv driver.Invocation) error {
				mu.Lock()
				defer mu.Unlock()
				owner := "session " + string(inv.Session)
				if inv.Session == "" {
					owner = "call " + inv.ID
				}
				if was, ok := served[w]; ok && was != owner {
					t.Errorf("seed %d: worker %s serves %s after %s", seed, w.Spec.Worker, owner, was)
				}
				served[w] = owner
				return nil
			}
		}
		inBubbleNow(t, watch, func(r *rig) {
			var callers sync.WaitGroup
			for caller := range uint64(6) {
				callers.Go(func() { r.actAtRandom(rand.New(rand.NewPCG(seed, caller))) })
			}
			callers.Wait()
			for _, s := range r.sessionsOf() {
				if err := r.CloseSession(r.Context(), s.ID); err != nil {
					r.Error(err)
				}
			}
			time.Sleep(time.Minute)
			synctest.Wait()
			if n := len(r.launcher.Live()); n > 5 { // two that wait, a spare one, and their replacements
				r.Errorf("seed %d: %d workers are left", seed, n)
			}
		})
	}
}

// actAtRandom makes calls, and closes, crashes and reloads beside them.
func (r *rig) actAtRandom(dice *rand.Rand) {
	for range 40 {
		id := driver.SessionID([]string{"", "a", "b", "c", "d"}[dice.IntN(5)])
		req := driver.Request{Tool: "short", Session: id, Concurrent: id == "d"}
		switch n := dice.IntN(12); {
		case n == 0 && id != "":
			_ = r.CloseSession(r.Context(), id)
		case n == 1:
			if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
				r.Errorf("reload: %v", err)
			}
		case n == 2:
			req.Tool = "crash"
			_, _ = r.do(r.Context(), req)
		default:
			if _, err := r.do(r.Context(), req); err != nil && (id != "d" || errdefs.ReasonOf(err) != errdefs.WorkerCrashed) {
				r.Errorf("a call in session %q: %v", id, err)
			}
		}
	}
}

// mlWith is the pool of these tests with some settings.
func mlWith(settings driver.WorkerSettings) []pool.Config {
	return []pool.Config{{Name: "ml", Command: driver.Command{Path: "fake", Adapter: "fake.py"}, Size: 2, Settings: settings}}
}

func TestChangeThatFailsHalfwayLeavesNoWorkerThatIsolatesLess(t *testing.T) {
	strict := driver.WorkerSettings{PerSession: true, Sandbox: "{}"}
	inBubble(t, perSessionWith(func(p *pool.Config) { p.Settings, p.HostTools = strict, []string{} }), func(r *rig) {
		r.ready()
		r.offerAll(says("ok"), "secret")
		shared := 0
		r.launcher.OnLaunch = func(_ context.Context, spec driver.Spec, _ int) error {
			if !spec.Settings.PerSession {
				shared++
			}
			if !spec.Settings.PerSession && shared > 1 {
				return errdefs.New(errdefs.StartFailed, "the second fails")
			}
			return nil
		}
		if changes, err := r.Reconfigure(r.Context(), mlWith(driver.WorkerSettings{})); err != nil || changes[0].Err == nil {
			r.Fatalf("%+v, %v", changes, err)
		}
		for i := range 4 {
			w := r.launcher.Worker(r.ranOn(driver.Request{Session: driver.SessionID(fmt.Sprint(i))}))
			if got := w.Spec.Settings; !got.PerSession || got.Sandbox == "" {
				r.Errorf("a session runs with %+v", got)
			}
		}
		r.fails(asks("secret"), errdefs.PermissionDenied)
		r.wantLive(6)
	})
}

func TestNoNewSessionSharesAWorkerWhileTheKnobIsTurnedOn(t *testing.T) {
	inBubble(t, func(_ *host.Config, l *drivertest.Launcher) {
		l.OnLaunch = func(context.Context, driver.Spec, int) error { time.Sleep(10 * time.Second); return nil }
	}, func(r *rig) {
		r.ready()
		var change sync.WaitGroup
		defer change.Wait()
		change.Go(func() { _, _ = r.Reconfigure(r.Context(), mlWith(driver.WorkerSettings{PerSession: true})) })
		synctest.Wait()
		if w := r.launcher.Worker(r.ranOn(driver.Request{Session: "ann"})); !w.Spec.Settings.PerSession {
			r.Error("a new session has a shared worker")
		}
	})
}

func TestSurvivorsServeTheirSessionsAndCountAlthoughNoWorkerStarts(t *testing.T) {
	s := newSpy()
	bounded := perSessionWith(func(p *pool.Config) { p.SessionWorkers.MaxPerCaller = 1 })
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) { withRegistry(s)(c, l); bounded(c, l) }, func(r *rig) {
		home := r.ranOn(driver.Request{Session: "shop/a", Caller: "shop"})
		next := r.restart(s, func(c *host.Config, l *drivertest.Launcher) {
			bounded(c, l)
			l.OnLaunch = func(context.Context, driver.Spec, int) error {
				time.Sleep(time.Second)
				return errdefs.New(errdefs.StartFailed, "broken")
			}
		})
		time.Sleep(time.Minute)
		next.fails(driver.Request{Tool: "echo", Session: "shop/b", Caller: "shop"}, errdefs.SessionQuota)
		next.fails(driver.Request{Tool: "echo", Session: "new"}, errdefs.NoWorkers)
		if next.ranOn(driver.Request{Session: "shop/a", Caller: "shop"}) != home || next.Peer().Room()["ml"] > 0 {
			r.Error("the session has lost its worker, or the node offers room")
		}
	})
}

// concurrentWithoutAWorker has a session "ann" that has lost its worker, in a pool where none waits.
func concurrentWithoutAWorker(t *testing.T, isBroken *atomic.Bool, test func(r *rig, starts *atomic.Int64)) {
	t.Helper()
	var starts atomic.Int64
	change := func(c *host.Config, l *drivertest.Launcher) {
		c.Pools[0].Settings.PerSession, c.Pools[0].Size = true, 1
		l.OnLaunch = func(context.Context, driver.Spec, int) error { starts.Add(1); time.Sleep(7 * time.Second); return nil }
		failStartsWhile(l, isBroken.Load)
	}
	inBubble(t, change, func(r *rig) {
		r.fails(driver.Request{Tool: "crash", Session: "ann", Concurrent: true}, errdefs.WorkerCrashed)
		time.Sleep(time.Minute)
		starts.Store(0)
		test(r, &starts)
	})
}

func TestCallsOfAConcurrentSessionWaitForOneStart(t *testing.T) {
	concurrentWithoutAWorker(t, new(atomic.Bool), func(r *rig, starts *atomic.Int64) {
		r.ranOn(driver.Request{})
		began := time.Now()
		impatient, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		first := r.start(impatient, driver.Request{Tool: "echo", Session: "ann"})
		var calls []<-chan error
		for range 8 {
			calls = append(calls, r.start(r.Context(), driver.Request{Tool: "short", Session: "ann"}))
		}
		r.wantReason(<-first, errdefs.Deadline)
		for _, ended := range calls {
			if err := <-ended; err != nil {
				r.Error(err)
			}
		}
		if took := time.Since(began); took > 8*time.Second || starts.Load() != 2 {
			r.Errorf("the calls have taken %s and %d starts, want one and that of the next worker to wait", took, starts.Load())
		}
	})
}

func TestCallsOfAConcurrentSessionFailTogetherIfNoWorkerStarts(t *testing.T) {
	var isBroken atomic.Bool
	concurrentWithoutAWorker(t, &isBroken, func(r *rig, _ *atomic.Int64) {
		isBroken.Store(true)
		r.ranOn(driver.Request{})
		var calls []<-chan error
		for range 8 {
			calls = append(calls, r.start(r.Context(), driver.Request{Tool: "short", Session: "ann"}))
		}
		for _, ended := range calls {
			r.wantReason(<-ended, errdefs.NoWorkers)
		}
		isBroken.Store(false)
		r.wantLive(1)
		r.ranOn(driver.Request{Session: "ann"})
	})
}

func TestCallsOfAConcurrentSessionCountOnceAndStayInItsWorker(t *testing.T) {
	inBubble(t, perSessionWith(func(p *pool.Config) { p.SessionWorkers.Max = 1 }), func(r *rig) {
		r.fails(driver.Request{Tool: "crash", Session: "ann", Concurrent: true}, errdefs.WorkerCrashed)
		var calls sync.WaitGroup
		for range 6 {
			calls.Go(func() {
				if _, err := r.do(r.Context(), driver.Request{Tool: "short", Session: "ann"}); err != nil {
					r.Error(err)
				}
			})
		}
		calls.Wait()
		r.offerAll(func(ctx context.Context, _ []byte) ([]byte, error) {
			return r.do(ctx, driver.Request{Tool: "echo", Session: "ann"})
		}, "nest")
		r.fails(driver.Request{Tool: "ask", Payload: []byte("nest"), Session: "ann"}, errdefs.CallCycle)
		if r.Peer().Room()["ml"] > 0 {
			r.Error("a full pool offers room")
		}
		r.wantLive(3)
	})
}
