package pool

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type revoking struct{ live }

func (revoking) CanRevoke() bool { return true }

// autoPool has one worker that can take calls back.
type autoPool struct{ *Pool }

func newAutoPool(queue int, w driver.Worker) autoPool {
	p := quietPool(1, queue)
	p.Config().AutoPrefetch = true
	m := newMember(p, 0, "w")
	p.sit(m)
	p.markReady(m, w)
	a := autoPool{p}
	a.places() // the pool meets its caller
	return a
}

func (p autoPool) ask(r driver.Request) (*Grant, *waiter, error) {
	t := NewTicket(p.Pool, "c", r, nil)
	t.AllowRevoking()
	return p.takeOrQueue(Placement{}, t)
}

func (p autoPool) run(calls int, each time.Duration) autoPool {
	for range calls {
		g, _, _ := p.ask(driver.Request{})
		g.took = each
		g.Release()
	}
	return p
}

// places is how many calls the worker gets now, with that in its slot.
func (p autoPool) places() (n int) {
	for ; ; n++ {
		g, w, _ := p.ask(driver.Request{})
		if w != nil {
			p.giveUp(w)
			w.ticket.drop()
		}
		if g == nil {
			return n
		}
		defer g.Release()
	}
}

const brief = 20 * time.Microsecond

func TestPrefetchFollowsTheTimeOfCalls(t *testing.T) {
	t.Parallel()
	p := newAutoPool(1000, revoking{})
	for i, step := range []struct {
		calls int
		each  time.Duration
		want  int
	}{
		{100, brief, 0},
		{1200, brief, 10},
		{10_000, brief, 64},
		{1, time.Second, 0},
		{3, time.Second, 0},
		{32, brief, 32},
		{5000, 390 * time.Microsecond, 25},
		{100, time.Millisecond, 0},
	} {
		if got := p.run(step.calls, step.each).places() - 1; got != step.want {
			t.Errorf("step %d, after %d calls of %v: %d are prefetched, want %d", i, step.calls, step.each, got, step.want)
		}
	}
	if p.auto.held != 0 || p.auto.irrevocable != 0 || p.members[0].revocable != 0 {
		t.Errorf("an idle pool counts %+v", p.auto)
	}
}

func TestWorkerThatHasAnsweredGetsTheNextCallsUntilItIsLevel(t *testing.T) {
	t.Parallel()
	p := autoPool{quietPool(2, 1000)}
	p.Config().Prefetch = 20
	for i, id := range []driver.WorkerID{"a", "b"} {
		m := newMember(p.Pool, i, id)
		p.sit(m)
		p.markReady(m, live{})
	}
	grants := map[driver.WorkerID][]*Grant{}
	place := func(calls int) (order string) {
		for range calls {
			g, _, _ := p.ask(driver.Request{})
			grants[g.member.id] = append(grants[g.member.id], g)
			order += string(g.member.id)
		}
		return order
	}
	place(16)
	for _, g := range grants["a"][:5] {
		g.Release()
	}
	if order := place(7); order != "aaaaaba" {
		t.Errorf("after five answers of worker a, calls go to %s", order)
	}
}

func TestNoCallIsPrefetchedPastAnotherCallerOrPriorityOrSession(t *testing.T) {
	t.Parallel()
	for _, other := range []driver.Request{{Caller: "b"}, {Priority: driver.PriorityHigh}, {Session: "s"}} {
		p := newAutoPool(1000, revoking{}).run(1000, brief)
		running, _, _ := p.ask(driver.Request{})
		_, waiting, _ := p.ask(other)
		if waiting == nil || p.places() != 0 {
			t.Fatalf("%+v was prefetched, or a call behind it", other)
		}
		running.Release()
		if len(waiting.granted) == 0 {
			t.Errorf("%+v doesn't get the slot", other)
		}
	}
}

func TestPrefetchedCallsCountAgainstTheQueue(t *testing.T) {
	t.Parallel()
	p := newAutoPool(3, revoking{}).run(2000, brief)
	for range 3 {
		if g, _, err := p.ask(driver.Request{}); g == nil {
			t.Fatalf("not given to the worker: %v", err)
		}
	}
	if _, w, err := p.ask(driver.Request{}); w == nil {
		t.Fatalf("half of the queue is in the worker, and the next call doesn't wait where it can give way: %v", err)
	}
	if _, _, err := p.ask(driver.Request{}); errdefs.ReasonOf(err) != errdefs.QueueFull {
		t.Errorf("the fourth that waits: %v", err)
	}
}

func TestNothingIsPrefetchedWhereItCouldNotBeTakenBack(t *testing.T) {
	t.Parallel()
	tainting := newAutoPool(1000, revoking{})
	tainting.Config().Barrier.ErrorTypes = []string{"MemoryError"}
	for _, p := range []autoPool{newAutoPool(1000, live{}), tainting} {
		if n := p.run(2000, brief).places(); n != 1 {
			t.Errorf("the worker gets %d calls", n)
		}
	}
}

func TestShortCallsThatWaitForACoreArePrefetched(t *testing.T) {
	t.Parallel()
	p := newAutoPool(1000, revoking{})
	for range 100 {
		p.run(19, time.Millisecond).run(1, 200*time.Microsecond)
	}
	if got := p.places() - 1; got != 10 {
		t.Errorf("%d are prefetched, want 10 ms of work", got)
	}
}

// askIn asks for a slot as a call of a session does whose home is the pool's worker.
func (p autoPool) askIn(session string, at Placement) (*Grant, *waiter) {
	at.Session, at.Home = driver.SessionID(session), p.members[0]
	t := NewTicket(p.Pool, "c", driver.Request{Session: at.Session}, nil)
	t.AllowRevoking()
	g, w, _ := p.takeOrQueue(at, t)
	return g, w
}

// busyWithSessions has learned that its calls are short, and are those of sessions. Its slot is taken.
func busyWithSessions(at Placement) autoPool {
	p := newAutoPool(1000, revoking{})
	running, _ := p.askIn("a", at)
	_, w := p.askIn("b", at)
	p.giveUp(w)
	w.ticket.drop()
	running.Release()
	p.run(1000, brief).askIn("a", at)
	return p
}

func TestSessionsThatTakeTurnsArePrefetchedWhateverTheirAffinity(t *testing.T) {
	t.Parallel()
	for _, strict := range []driver.Affinity{"", driver.AffinityHome, driver.AffinityStrictQueue} {
		at := Placement{Settled: true, Strict: strict}
		p := busyWithSessions(at)
		for _, session := range []string{"b", "c"} {
			if g, _ := p.askIn(session, at); g == nil || !g.Revocable() {
				t.Errorf("affinity %q: the call of %s waits in the queue", strict, session)
			}
		}
	}
}

func TestNoSessionIsPrefetchedWhereThatIsUnfairOrHoldsUpItsWorker(t *testing.T) {
	t.Parallel()
	for why, at := range map[string]Placement{
		"it may have many calls":   {Settled: true, Concurrent: true},
		"it has a hook or a write": {},
		"it would rather fail":     {Settled: true, Strict: driver.AffinityStrictFailFast},
	} {
		if g, _ := busyWithSessions(Placement{Settled: true}).askIn("b", at); g != nil {
			t.Errorf("a call is prefetched although %s", why)
		}
	}
	if busyWithSessions(Placement{Settled: true}).places() != 0 {
		t.Error("a caller without sessions, which may have many calls, is prefetched beside them")
	}
}

func TestArrivalOvertakesNoCallThatWaitsForItsHome(t *testing.T) {
	t.Parallel()
	at := Placement{Settled: true, Strict: driver.AffinityHome}
	p := busyWithSessions(at)
	p.auto.pause = 1
	p.askIn("b", at)
	p.auto.pause = 0 // as after a call of another worker
	if g, _ := p.askIn("c", at); g != nil {
		t.Error("it does")
	}
}

func TestPrefetchedCallIsKnownWhenItCallsAHostTool(t *testing.T) {
	t.Parallel()
	p := newAutoPool(1000, revoking{}).run(1200, brief)
	ahead, _, _ := p.ask(driver.Request{})
	defer ahead.Release()
	ticket := NewTicket(p.Pool, "behind", driver.Request{}, nil)
	ticket.AllowRevoking()
	behind, _, err := p.takeOrQueue(Placement{}, ticket)
	if behind == nil || !behind.prefetched {
		t.Fatalf("the call isn't prefetched: %v", err)
	}
	defer behind.Release()
	if !p.Descent("w", "behind").Holds(behind) {
		t.Error("its calls of host tools have no lineage, and so no session's state")
	}
}

func TestCallWhoseHomeHasGoneWhileItWaitedGetsASlotForItsHook(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := busyWithSessions(Placement{Settled: true})
		busy, home := p.members[0], newMember(p.Pool, 1, "home")
		p.auto.pause = 1
		granted := make(chan *Grant, 1)
		go func() {
			ticket := NewTicket(p.Pool, "c", driver.Request{Session: "s"}, nil)
			ticket.AllowRevoking()
			g, _ := p.Checkout(t.Context(), Placement{Session: "s", Home: home, Settled: true}, ticket)
			granted <- g
		}()
		synctest.Wait()
		var out replies
		p.mu.Lock()
		home.state, p.auto.pause = poolstatus.WorkerDead, 0
		p.grantWaiting(busy, &out)
		p.mu.Unlock()
		out.send()
		synctest.Wait()
		if len(granted) > 0 {
			t.Fatal("it waits in a worker")
		}
		busy.running.Head.Value.Release()
		if g := <-granted; g.prefetched || g.Revocable() {
			t.Error("it has no slot of its own")
		}
	})
}
