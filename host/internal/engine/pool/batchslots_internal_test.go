package pool

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// batching is a worker with the tools "plain", "other" and "batch". Three of each four slots are for batches.
type batching struct {
	live

	slots    int
	isOldSDK bool
}

func (w batching) Description() driver.Description {
	d := driver.Description{Slots: 4 * w.slots, BatchSlots: 3 * w.slots, Tools: []driver.Tool{{Name: "batch"}, {Name: "other"}, {Name: "plain"}}}
	if !w.isOldSDK {
		d.BatchTools = []string{"batch"}
	}
	return d
}

type batchPool struct {
	*Pool

	workers []*Member
}

// newBatchPool has room for one call in its queue.
func newBatchPool(size int, w batching) batchPool {
	p := batchPool{Pool: quietPool(size, 1)}
	for seat := range size {
		m := newMember(p.Pool, seat, driver.WorkerID(strconv.Itoa(seat)))
		p.sit(m)
		p.markReady(m, w)
		p.workers = append(p.workers, m)
	}
	return p
}

// asked is a Checkout in a bubble. It has neither a grant nor an error while it waits.
type asked struct {
	grant  *Grant
	err    error
	answer chan asked
}

// look takes in the answer if it has come.
func (a *asked) look() *asked {
	synctest.Wait()
	select {
	case *a = <-a.answer:
	default:
	}
	return a
}

func (p batchPool) ask(t *testing.T, r driver.Request, at Placement) *asked {
	t.Helper()
	answer := make(chan asked, 1)
	go func() {
		ticket := NewTicket(p.Pool, "c", r, nil)
		defer ticket.Close()
		g, err := p.Checkout(t.Context(), at, ticket)
		answer <- asked{grant: g, err: err}
	}()
	return (&asked{answer: answer}).look()
}

func (p batchPool) call(t *testing.T, tool string, home *Member) *asked {
	t.Helper()
	if home == nil {
		return p.ask(t, driver.Request{Tool: tool}, Placement{})
	}
	return p.ask(t, driver.Request{Tool: tool}, Placement{Home: home, Strict: driver.AffinityHome})
}

// isOn fails the test unless the call has got m; nil: unless it waits.
func (a *asked) isOn(t *testing.T, m *Member) *asked {
	t.Helper()
	a.look()
	if a.err != nil || (a.grant == nil) != (m == nil) || m != nil && a.grant.member != m {
		t.Fatalf("the call has a grant: %t, and the error %v", a.grant != nil, a.err)
	}
	return a
}

func TestParkedCallsOfOneQueueNameDoNotHoldUpAnother(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newBatchPool(1, batching{slots: 3})
		m := p.workers[0]
		var flood []*asked
		for range 11 {
			flood = append(flood, p.ask(t, driver.Request{Tool: "plain", Caller: "flood"}, Placement{}))
		}
		other := p.ask(t, driver.Request{Tool: "plain", Caller: "other"}, Placement{Home: m, Strict: driver.AffinityHome})
		for _, running := range flood[:2] {
			other.isOn(t, nil)
			p.release(running.isOn(t, m).grant)
		}
		flood[4].isOn(t, nil)
		p.release(other.isOn(t, m).grant)
		for _, next := range flood[2:] {
			p.release(next.isOn(t, m).grant)
		}
	})
}

func TestOtherCallsTakeTheFirstWorkerThatIsReallyFree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newBatchPool(2, batching{slots: 1})
		slow, free := p.workers[0], p.workers[1]
		p.call(t, "plain", slow).isOn(t, slow)
		running := p.call(t, "plain", nil).isOn(t, free)
		var waiting []*asked
		for range 6 { // more than the queue holds
			waiting = append(waiting, p.call(t, "plain", nil).isOn(t, nil))
		}
		time.Sleep(3 * p.Config().QueueTimeout)
		for _, next := range waiting {
			next.isOn(t, nil)
			running.grant.Release()
			running = next.isOn(t, free)
		}
	})
}

func TestSessionsCallWaitsForItsHomeWhileBatchCallsGather(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newBatchPool(2, batching{slots: 1})
		home := p.workers[0]
		long := p.call(t, "plain", home).isOn(t, home)
		next := p.call(t, "plain", home).isOn(t, nil)
		p.call(t, "batch", home).isOn(t, home)
		p.call(t, "plain", nil).isOn(t, p.workers[1]).grant.Release()
		next.isOn(t, nil)
		long.grant.Release()
		next.isOn(t, home)
	})
}

func TestBatchesWithoutAPauseStarveNoOtherCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newBatchPool(1, batching{slots: 1})
		m := p.workers[0]
		first := p.call(t, "batch", nil).isOn(t, m)
		plain := p.call(t, "plain", nil).isOn(t, nil)
		p.call(t, "batch", nil).isOn(t, m)
		first.grant.Release()
		plain.isOn(t, m)
	})
}

func TestOtherCallsRunBesideABatchInTheWorkersOtherSlots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newBatchPool(1, batching{slots: 3})
		for _, tool := range []string{"batch", "batch", "batch", "batch", "plain", "plain"} {
			p.call(t, tool, nil).isOn(t, p.workers[0])
		}
		p.call(t, "plain", nil).isOn(t, nil)
	})
}

func TestJobsHooksAndCallsOfAnOlderSDKGoToABusyWorkerAtOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		request  driver.Request
		isOldSDK bool
	}{
		"job":       {request: driver.Request{Tool: "plain", Job: driver.JobStart}},
		"hook":      {request: driver.Request{Tool: driver.HookRestore}},
		"older SDK": {request: driver.Request{Tool: "plain"}, isOldSDK: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				p := newBatchPool(1, batching{slots: 1, isOldSDK: c.isOldSDK})
				p.call(t, "plain", nil).isOn(t, p.workers[0])
				p.ask(t, c.request, Placement{}).isOn(t, p.workers[0])
			})
		})
	}
}

func TestCallsFollowAToolIntoItsWorkerOnlyWhileItIsQuick(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newBatchPool(1, batching{slots: 1})
		p.Config().AutoPrefetch = true
		m := p.workers[0]
		end := func(a *asked, took time.Duration) {
			a.grant.took = took
			a.grant.Release()
		}
		for range callsPerPlace {
			end(p.call(t, "plain", nil), shortCall)
		}
		first, second := p.call(t, "plain", nil), p.call(t, "other", nil).isOn(t, m)
		third := p.call(t, "plain", nil).isOn(t, nil)
		end(first, longCall)
		end(second, shortCall)
		third.isOn(t, m)
		p.call(t, "plain", nil).isOn(t, nil)
	})
}

func TestWorkerThatEndsInOrderStillGetsItsParkedCalls(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(batchPool){
		"drain":   func(p batchPool) { p.startDraining(p.workers[0]) },
		"close":   func(p batchPool) { p.Close() },
		"upgrade": func(p batchPool) { p.CanLeaveCalls() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				p := newBatchPool(1, batching{slots: 1})
				p.call(t, "plain", nil)
				parked := p.call(t, "plain", nil).isOn(t, nil)
				end(p)
				parked.isOn(t, p.workers[0])
			})
		})
	}
}

func TestParkedCallsLeaveAWorkerThatIsDeadOrStuck(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(batchPool, *Grant){
		"dead":  func(p batchPool, g *Grant) { p.withdraw(g.member, poolstatus.WorkerStopping) },
		"stuck": func(p batchPool, g *Grant) { p.markUnresponsive(g); p.startDraining(g.member) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				p := newBatchPool(1, batching{slots: 1})
				m := p.workers[0]
				running := p.call(t, "plain", nil)
				movable, pinned := p.call(t, "plain", nil), p.call(t, "plain", m)
				time.Sleep(p.Config().QueueTimeout - time.Second)
				end(p, running.grant)
				time.Sleep(p.Config().QueueTimeout - time.Second)
				movable.isOn(t, nil)
				if errdefs.ReasonOf(pinned.look().err) != errdefs.SessionWorkerUnavailable || m.busy != 1 {
					t.Errorf("the session's call has %v, and the worker %d calls", pinned.err, m.busy)
				}
				time.Sleep(2 * time.Second)
				if errdefs.ReasonOf(movable.look().err) != errdefs.NoWorkers {
					t.Errorf("after its time in the queue the call has %v", movable.err)
				}
			})
		})
	}
}

// TestNoCallIsParkedBesideAFreeWorker makes, ends and abandons calls at random.
func TestNoCallIsParkedBesideAFreeWorker(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		m := &parkingModel{batchPool: newBatchPool(3, batching{slots: rapid.IntRange(1, 2).Draw(rt, "slots")})}
		m.Config().QueueSize, m.Config().Prefetch = 1000, rapid.IntRange(0, 1).Draw(rt, "prefetch")
		rt.Repeat(map[string]func(*rapid.T){"call": m.call, "call2": m.call, "call3": m.call, "end": m.end, "abandon": m.abandon, "": m.check})
		for len(m.grants) > 0 {
			m.end(rt)
			m.check(rt)
		}
		for _, x := range m.workers {
			if len(m.waiters) > 0 || x.busy != 0 || x.batched != 0 || x.unbatched != 0 {
				rt.Fatalf("at rest %d calls wait, and a worker counts %d, %d and %d", len(m.waiters), x.busy, x.batched, x.unbatched)
			}
		}
	})
}

type parkingModel struct {
	batchPool

	grants  []*Grant
	waiters []*waiter
}

func (m *parkingModel) call(rt *rapid.T) {
	tool := rapid.SampledFrom([]string{"plain", "plain", "batch"}).Draw(rt, "tool")
	at := Placement{
		Home:   rapid.SampledFrom(append([]*Member{nil}, m.workers...)).Draw(rt, "home"),
		Strict: rapid.SampledFrom([]driver.Affinity{"", driver.AffinityHome}).Draw(rt, "strict"),
	}
	g, w, err := m.takeOrQueue(at, NewTicket(m.Pool, "c", driver.Request{Tool: tool}, nil))
	switch {
	case err != nil:
		rt.Fatal(err)
	case g != nil:
		m.grants = append(m.grants, g)
	default:
		m.waiters = append(m.waiters, w)
	}
}

func (m *parkingModel) end(rt *rapid.T) {
	if len(m.grants) == 0 {
		rt.Skip("nothing runs")
	}
	i := rapid.IntRange(0, len(m.grants)-1).Draw(rt, "which")
	m.grants[i].Release()
	m.grants = slices.Delete(m.grants, i, i+1)
}

func (m *parkingModel) abandon(rt *rapid.T) {
	if len(m.waiters) == 0 {
		rt.Skip("no call waits")
	}
	i := rapid.IntRange(0, len(m.waiters)-1).Draw(rt, "who")
	m.giveUp(m.waiters[i])
	m.waiters = slices.Delete(m.waiters, i, i+1)
}

func (m *parkingModel) check(rt *rapid.T) {
	m.waiters = slices.DeleteFunc(m.waiters, func(w *waiter) bool {
		if len(w.granted) == 0 {
			return false
		}
		g := <-w.granted
		if w.home != nil && g.member != w.home {
			rt.Fatal("a session's call has left its home")
		}
		m.grants = append(m.grants, g)
		return true
	})
	sent, plain := map[*Member]int{}, map[*Member]int{}
	for _, g := range m.grants {
		sent[g.member]++
		if g.ticket.tool == "plain" {
			plain[g.member]++
		}
	}
	for _, x := range m.workers {
		slots := x.slots - x.batchSlots
		if x.busy != sent[x]+x.parked.Len() || plain[x] > slots+m.Config().Prefetch {
			rt.Fatalf("worker %s counts %d calls, and has %d, of them %d plain, and %d parked", x.id, x.busy, sent[x], plain[x], x.parked.Len())
		}
		for _, w := range m.waiters {
			if sent[x] < slots && (w.home == nil || w.home == x) {
				rt.Fatalf("a call waits beside a free slot of worker %s", x.id)
			}
		}
	}
}

func TestJobsThatKeepComingStarveNoParkedCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newBatchPool(1, batching{slots: 1})
		m, job := p.workers[0], driver.Request{Tool: "other", Job: driver.JobStart}
		first := p.ask(t, job, Placement{}).isOn(t, m)
		parked := p.call(t, "plain", nil).isOn(t, nil)
		p.ask(t, job, Placement{}).isOn(t, m)
		first.grant.Release()
		parked.isOn(t, m)
	})
}

func TestTimeThatACallWasParkedDoesNotCountForQueueTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newBatchPool(1, batching{slots: 1})
		running := p.call(t, "plain", nil).isOn(t, p.workers[0])
		time.AfterFunc(p.Config().QueueTimeout-time.Millisecond, running.grant.Release)
		ticket := NewTicket(p.Pool, "c", driver.Request{Tool: "plain"}, nil)
		defer ticket.Close()
		if _, err := p.Checkout(t.Context(), Placement{}, ticket); err != nil {
			t.Fatal(err)
		}
		granted := time.Now()
		if left := (<-ticket.Expired()).Sub(granted); left != p.Config().QueueTimeout {
			t.Errorf("a further checkout would have %s", left)
		}
	})
}
