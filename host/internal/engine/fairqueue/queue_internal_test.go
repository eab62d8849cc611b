package fairqueue

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

type waiter struct{ Entry[*waiter] }

// waitingFor makes a waiter of one caller.
func waitingFor(caller string, c Class, weight int) *waiter {
	w := &waiter{}
	w.Entry = Entry[*waiter]{Value: w, Flow: FlowOf(caller, ""), Class: c, Weight: weight}
	return w
}

// TestQueueIsFairInAnyOrderOfEvents compares the queue with what it promises: FIFO in
// a flow, no flow more than its weight between two grants of another that waits, no
// class more than yieldAtMost behind, nobody lost and nobody twice.
func TestQueueIsFairInAnyOrderOfEvents(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		m := &queueModel{T: rt, q: &Queue[*waiter]{}, weights: map[string]int{"a": 1, "b": 2, "c": 5}, since: map[flowOfClass]map[string]int{}}
		rt.Repeat(map[string]func(*rapid.T){
			"push":   m.push,
			"crowd":  func(rt *rapid.T) { m.crowd(rt) },
			"pop":    func(*rapid.T) { m.pop() },
			"remove": m.remove,
			"":       m.check,
		})
		for len(m.there) > 0 {
			m.pop()
		}
		if w := m.q.Pop(); w != nil || m.q.count != 0 {
			rt.Fatal("somebody is left in an empty queue")
		}
	})
}

type flowOfClass struct {
	class  Class
	caller string
}

type queueModel struct {
	*rapid.T

	q       *Queue[*waiter]
	weights map[string]int
	there   []*waiter                      // in order of arrival
	since   map[flowOfClass]map[string]int // grants to others since its last one, or since it came
	passed  [classes]int                   // grants to higher classes while one of this waits
}

func keyOf(w *waiter) flowOfClass { return flowOfClass{w.Class, w.Flow.name} }

func (m *queueModel) push(rt *rapid.T) {
	caller := rapid.SampledFrom([]string{"a", "b", "c", "d", "e"}).Draw(rt, "caller")
	c := Class(rapid.IntRange(0, int(classes)-1).Draw(rt, "class"))
	m.add(waitingFor(caller, c, max(m.weights[caller], 1)))
}

func (m *queueModel) crowd(rt *rapid.T) {
	for range rapid.IntRange(10, 60).Draw(rt, "many") {
		m.add(waitingFor("hog", Normal, 1))
	}
}

func (m *queueModel) add(w *waiter) {
	if m.first(keyOf(w)) == nil {
		m.since[keyOf(w)] = map[string]int{}
	}
	m.there = append(m.there, w)
	m.q.Push(&w.Entry)
}

func (m *queueModel) first(k flowOfClass) *waiter {
	for _, w := range m.there {
		if keyOf(w) == k {
			return w
		}
	}
	return nil
}

func (m *queueModel) pop() {
	w := m.q.Pop()
	if w == nil {
		if len(m.there) > 0 {
			m.Fatalf("nobody is granted while %d wait", len(m.there))
		}
		return
	}
	k := keyOf(w)
	if m.first(k) != w {
		m.Fatalf("%v: not the first of its flow, or not there", k)
	}
	m.drop(w)
	m.checkFlows(k)
	m.checkClasses(k.class)
}

func (m *queueModel) checkFlows(k flowOfClass) {
	m.since[k] = map[string]int{}
	for other, got := range m.since {
		if other.class != k.class || other == k || m.first(other) == nil {
			continue
		}
		if got[k.caller]++; got[k.caller] > max(m.weights[k.caller], 1) {
			m.Fatalf("%v got %d calls while %v waited", k, got[k.caller], other)
		}
	}
}

func (m *queueModel) checkClasses(c Class) {
	m.passed[c] = 0
	for lower := c + 1; lower < classes; lower++ {
		if !m.waits(lower) {
			m.passed[lower] = 0
		} else if m.passed[lower]++; m.passed[lower] > yieldAtMost {
			m.Fatalf("class %d let %d higher ones pass", lower, m.passed[lower])
		}
	}
}

func (m *queueModel) waits(c Class) bool {
	for _, w := range m.there {
		if w.Class == c {
			return true
		}
	}
	return false
}

func (m *queueModel) drop(w *waiter) {
	for i := range m.there {
		if m.there[i] == w {
			m.there = append(m.there[:i:i], m.there[i+1:]...)
			break
		}
	}
	if !m.waits(w.Class) {
		m.passed[w.Class] = 0
	}
}

func (m *queueModel) remove(rt *rapid.T) {
	if len(m.there) == 0 {
		rt.Skip("nobody waits")
	}
	w := m.there[rapid.IntRange(0, len(m.there)-1).Draw(rt, "who")]
	if !w.Leave() {
		rt.Fatal("it isn't there")
	}
	m.drop(w)
	if w.Leave() {
		rt.Fatal("it was there twice")
	}
}

func (m *queueModel) check(rt *rapid.T) {
	if m.q.count != len(m.there) {
		rt.Fatalf("count %d, want %d", m.q.count, len(m.there))
	}
	for c := range m.q.rounds {
		r, weight := &m.q.rounds[c], 0
		for _, f := range r.flows {
			weight += f.weight
		}
		if len(r.flows) != r.turns.count || weight != r.weight {
			rt.Fatalf("class %d: %d flows, %d turns, weight %d of %d", c, len(r.flows), r.turns.count, r.weight, weight)
		}
	}
}

func TestServedCallGoesFirstInItsFlow(t *testing.T) {
	t.Parallel()
	q := &Queue[*waiter]{}
	for _, name := range []string{"a", "b", "b"} {
		q.Push(&waitingFor(name, Normal, 1).Entry)
	}
	again := waitingFor("c", Normal, 1)
	again.First = true
	q.Push(&again.Entry)
	if q.Pop() != again {
		t.Error("it stands behind those who have had no turn")
	}
}

//nolint:paralleltest // it counts the process's allocations
func TestFlowsThatComeAndGoAllocateNothing(t *testing.T) {
	q := &Queue[*waiter]{}
	waiters := make([]*waiter, 64)
	for i := range waiters {
		waiters[i] = waitingFor(fmt.Sprint(i), Normal, 1)
	}
	allocs := testing.AllocsPerRun(100, func() {
		for _, w := range waiters {
			q.Push(&w.Entry)
		}
		for q.Pop() != nil {
			continue
		}
	})
	if allocs > 0 {
		t.Errorf("%v allocations for 64 calls", allocs)
	}
}

func TestWeightsAreThoseOfCallersAndNotOfSessions(t *testing.T) {
	t.Parallel()
	weights := map[string]int{"a": 3}
	for flow, want := range map[Flow]int{FlowOf("a", "s"): 3, FlowOf("", "a"): 1, FlowOf("b", ""): 1, {}: 1} {
		if got := flow.Weight(weights); got != want {
			t.Errorf("%+v weighs %d, want %d", flow, got, want)
		}
	}
}

// serve has one of several workers choose n times between its own calls and the shared
// ones, and tells how many of its own were served.
func serve(t *testing.T, own, shared Class, workers, n int) (pinned int) {
	t.Helper()
	var p Pinned[*waiter]
	var q Queue[*waiter]
	for range n {
		p.Push(&waitingFor("own", own, 1).Entry)
		q.Push(&waitingFor("a", shared, 1).Entry)
		q.Push(&waitingFor("b", shared, 1).Entry)
	}
	for range n {
		if p.Preferred(&q, workers) {
			pinned++
			p.Pop()
		} else {
			q.Pop()
		}
	}
	return pinned
}

func TestWorkerDividesItsSlotsBetweenPinnedAndSharedCalls(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		own, shared        Class
		workers, n, pinned int
	}{
		{Normal, Normal, 1, 30, 10}, // one flow of three
		{Normal, Normal, 2, 30, 15}, // the two others have another worker as well
		{High, Normal, 1, 34, 32},   // but for one in 17
		{Normal, High, 1, 34, 2},
	} {
		if got := serve(t, c.own, c.shared, c.workers, c.n); got != c.pinned {
			t.Errorf("%+v: %d pinned calls were served", c, got)
		}
	}
}

func TestPinnedQueueThatIsNilIsEmpty(t *testing.T) {
	t.Parallel()
	var p *Pinned[*waiter]
	if p.Len() != 0 || p.Nested() || p.Preferred(&Queue[*waiter]{}, 1) {
		t.Error("it has an entry")
	}
}
