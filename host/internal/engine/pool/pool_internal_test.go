package pool

import (
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// mortal is a worker that takes calls until it's told to be dead.
type mortal struct {
	driver.Worker

	slots int
	done  chan struct{}
}

func (w *mortal) Description() driver.Description { return driver.Description{Slots: w.slots} }
func (w *mortal) Devices() []string               { return nil }
func (w *mortal) RSS() uint64                     { return 0 }
func (w *mortal) CanRevoke() bool                 { return false }
func (w *mortal) Done() <-chan struct{}           { return w.done }

// TestNoSlotIsLostOrGivenTwice drives a pool, without any goroutine, through calls,
// abandoned ones, releases, and workers that start, die unnoticed, are withdrawn and
// marked dead, while its configuration changes, and checks the invariants.
func TestNoSlotIsLostOrGivenTwice(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		m := &poolModel{T: rt, p: quietPool(3, 50)}
		rt.Repeat(map[string]func(*rapid.T){
			"call":      m.call,
			"call2":     m.call, // more often than the rest
			"release":   m.release,
			"release2":  m.release,
			"abandon":   m.abandon,
			"arrive":    m.arrive,
			"die":       m.die,
			"withdraw":  m.withdraw,
			"configure": m.configure,
			"":          m.check,
		})
		m.finish()
	})
}

type poolModel struct {
	*rapid.T

	p       *Pool
	n       int
	members []*Member // that were ever ready
	grants  []*Grant
	waiters []*waiter
	most    int // prefetch, the largest so far
}

func (m *poolModel) call(rt *rapid.T) {
	m.n++
	t := &Ticket{
		pool: m.p, call: strconv.Itoa(m.n), session: "s",
		flow:  fairqueue.FlowOf(rapid.SampledFrom([]string{"a", "b", "c"}).Draw(rt, "caller"), ""),
		class: fairqueue.Class(rapid.IntRange(int(fairqueue.High), int(fairqueue.Low)).Draw(rt, "class")),
	}
	if len(m.grants) > 0 && rapid.IntRange(0, 5).Draw(rt, "nested") == 0 {
		g := rapid.SampledFrom(m.grants).Draw(rt, "parent")
		t.class, t.line = fairqueue.Nested, &Lineage{grant: g, parent: g.ticket.line}
	}
	var at Placement
	if len(m.members) > 0 {
		at.Home = rapid.SampledFrom(append([]*Member{nil}, m.members...)).Draw(rt, "home")
		at.Strict = rapid.SampledFrom([]driver.Affinity{"", "", driver.AffinityHome, driver.AffinityStrictQueue, driver.AffinityStrictFailFast}).Draw(rt, "strict")
	}
	wasFull := m.p.waiting >= m.p.Config().QueueSize
	g, w, err := m.p.takeOrQueue(at, t)
	m.collectDisplaced(t, wasFull)
	if at.Strict == driver.AffinityHome && (at.homeGone() || t.away) {
		if t.away && !m.ring(t, at) {
			m.Fatal("it needn't have left its home")
		}
		at.Strict = ""
	}
	switch {
	case g != nil:
		m.granted(g, t, at)
	case w != nil:
		m.waiters = append(m.waiters, w)
		if m.ring(nil, Placement{}) || w.home != nil && m.ring(nil, at) {
			m.Fatal("it waits for itself")
		}
	default:
		m.refused(err, t, at)
	}
}

// collectDisplaced takes out the call that has given way to t. Only a full queue displaces one, and never for its own queue name.
func (m *poolModel) collectDisplaced(t *Ticket, wasFull bool) {
	i := slices.IndexFunc(m.waiters, func(w *waiter) bool { return errdefs.ReasonOf(w.err) == errdefs.QueueFull })
	if i < 0 {
		return
	}
	if w := m.waiters[i]; !wasFull || w.ticket.flow == t.flow || <-w.granted != nil {
		m.Fatalf("call %s has given way to call %s", w.ticket.call, t.call)
	}
	m.waiters = slices.Delete(m.waiters, i, i+1)
}

// ring reports whether every slot that a call may get is held by a call that waits
// for one, itself among the waiting (nil: it is already).
func (m *poolModel) ring(t *Ticket, at Placement) bool {
	slots, stuck := 0, 0
	for _, y := range m.members {
		if y.state == poolstatus.WorkerReady && (at.Strict == "" || y == at.Home) {
			slots += y.slots
		}
	}
	for _, g := range m.grants {
		if at.Strict != "" && g.member != at.Home || g.member.state != poolstatus.WorkerReady {
			continue
		}
		waits := t != nil && descends(t.line, g)
		for _, w := range m.waiters {
			waits = waits || (at.Strict == "" || w.home == at.Home) && descends(w.ticket.line, g)
		}
		if waits {
			stuck++
		}
	}
	return stuck >= slots && slots > 0 && (at.Strict != "" || m.p.ready == m.p.Config().Size)
}

func (m *poolModel) granted(g *Grant, t *Ticket, at Placement) {
	if at.Strict != "" && g.member != at.Home {
		m.Fatalf("a call for %v runs elsewhere", at.Home.id)
	}
	if g.prefetched && t.class == fairqueue.Nested {
		m.Fatal("a nested call waits in a worker")
	}
	if slices.Contains(m.grants, g) || g.worker == nil {
		m.Fatal("granted twice, or no worker")
	}
	m.grants = append(m.grants, g)
}

func (m *poolModel) refused(err error, t *Ticket, at Placement) {
	switch r := errdefs.ReasonOf(err); {
	case r == errdefs.QueueFull && m.p.waiting >= m.p.Config().QueueSize:
	case r == errdefs.CallCycle && (m.ring(t, Placement{}) || at.Strict != "" && m.ring(t, at)):
	case r == errdefs.WorkerBusy && at.Strict == driver.AffinityStrictFailFast && !at.Home.available():
	case r == errdefs.SessionWorkerUnavailable && at.Strict != "" && (at.Home == nil || at.Home.gone()):
	default:
		m.Fatalf("refused: %v", err)
	}
}

func (m *poolModel) release(rt *rapid.T) {
	if len(m.grants) == 0 {
		rt.Skip("nothing runs")
	}
	i := rapid.IntRange(0, len(m.grants)-1).Draw(rt, "which")
	g := m.grants[i]
	m.grants = slices.Delete(m.grants, i, i+1)
	m.p.release(g)
	m.p.release(g) // does nothing
	m.collect()
}

// collect takes in the answers that have come.
func (m *poolModel) collect() {
	m.waiters = slices.DeleteFunc(m.waiters, func(w *waiter) bool {
		select {
		case g := <-w.granted:
			m.answered(w, g)
			return true
		default:
			return false
		}
	})
}

func (m *poolModel) answered(w *waiter, g *Grant) {
	if w.entry.Leave() {
		m.Fatal("answered, and still in the queue")
	}
	if g == nil {
		if w.home == nil || !w.home.gone() || errdefs.ReasonOf(w.err) != errdefs.SessionWorkerUnavailable {
			m.Fatalf("turned away with %v", w.err)
		}
		m.leave(w)
		return
	}
	if g.member.ended() {
		m.Fatalf("a call was handed to worker %s, which is dead", g.member.id)
	}
	at := Placement{Home: w.home}
	if w.home != nil {
		at.Strict = driver.AffinityStrictQueue
	}
	m.granted(g, w.ticket, at)
}

// leave gives back the ticket of a call that could have gone on waiting for its session's next
// home.
func (m *poolModel) leave(w *waiter) {
	m.p.mu.Lock()
	defer m.p.mu.Unlock()
	w.ticket.drop()
}

func (m *poolModel) abandon(rt *rapid.T) {
	if len(m.waiters) == 0 {
		rt.Skip("no call waits")
	}
	i := rapid.IntRange(0, len(m.waiters)-1).Draw(rt, "who")
	w := m.waiters[i]
	m.waiters = slices.Delete(m.waiters, i, i+1)
	left, _ := m.p.abandon(w)
	if !left {
		rt.Fatal("it had been answered, and wasn't told")
	}
	m.leave(w)
}

func (m *poolModel) arrive(rt *rapid.T) {
	seat := slices.IndexFunc([]int{0, 1, 2}, func(n int) bool {
		i, taken := m.p.indexOf(n)
		return !taken || m.p.members[i].state == poolstatus.WorkerStopping || m.p.members[i].state == poolstatus.WorkerDead
	})
	if seat < 0 {
		rt.Skip("every seat is taken")
	}
	x := newMember(m.p, seat, driver.WorkerID(strconv.Itoa(len(m.members))))
	m.p.sit(x)
	m.members = append(m.members, x)
	m.p.markReady(x, &mortal{slots: rapid.IntRange(1, 3).Draw(rt, "slots"), done: make(chan struct{})})
	m.collect()
}

func (m *poolModel) living(rt *rapid.T) *Member {
	var all []*Member
	for _, x := range m.members {
		if x.state == poolstatus.WorkerReady {
			all = append(all, x)
		}
	}
	if len(all) == 0 {
		rt.Skip("no worker lives")
	}
	return rapid.SampledFrom(all).Draw(rt, "worker")
}

// die ends a worker without its pool's noticing.
func (m *poolModel) die(rt *rapid.T) {
	x := m.living(rt)
	if w, ok := x.worker.(*mortal); ok && !x.ended() {
		close(w.done)
	}
}

func (m *poolModel) withdraw(rt *rapid.T) {
	x := m.living(rt)
	m.p.withdraw(x, rapid.SampledFrom([]poolstatus.WorkerState{poolstatus.WorkerStopping, poolstatus.WorkerDraining}).Draw(rt, "to"))
	if rapid.Bool().Draw(rt, "dead") {
		m.p.markDead(x)
	}
	m.collect()
}

func (m *poolModel) configure(rt *rapid.T) {
	cfg := *m.p.Config()
	cfg.QueueSize = rapid.IntRange(0, 50).Draw(rt, "queue")
	cfg.Prefetch = rapid.IntRange(0, 2).Draw(rt, "prefetch")
	cfg.Weights = map[string]int{"a": rapid.IntRange(1, 4).Draw(rt, "weight")}
	m.most = max(m.most, cfg.Prefetch)
	m.p.conf.Store(&cfg)
}

// check is what must hold after every step.
func (m *poolModel) check(rt *rapid.T) {
	p, busy, stalled := m.p, map[*Member]int{}, 0
	for _, g := range m.grants {
		busy[g.member]++
	}
	pinned := 0
	for _, x := range m.members {
		m.checkMember(rt, x, busy[x])
		pinned += x.pins.Len()
		stalled += m.countStalled(x)
	}
	if p.queue.Len()+pinned != len(m.waiters) || p.waiting != len(m.waiters) {
		rt.Fatalf("%d and %d in queues, %d tickets, %d wait", p.queue.Len(), pinned, p.waiting, len(m.waiters))
	}
	slots := 0
	for _, x := range m.members {
		if x.state == poolstatus.WorkerReady {
			slots += x.slots
		}
	}
	if p.readySlots != slots {
		rt.Fatalf("%d slots count as ready, %d are", p.readySlots, slots)
	}
	if p.stalled != stalled {
		rt.Fatalf("%d calls count as waiting for their own, %d do", p.stalled, stalled)
	}
}

func (m *poolModel) checkMember(rt *rapid.T, x *Member, busy int) {
	if x.busy != busy || x.running.Len()+x.prefetched.Len() != busy || x.running.Len() > x.slots || x.busy > x.slots+m.most {
		rt.Fatalf("worker %s: %d granted, %d run and %d wait of %d busy, with %d slots", x.id, busy, x.running.Len(), x.prefetched.Len(), x.busy, x.slots)
	}
	if x.prefetched.Len() > 0 && x.running.Len() < x.slots {
		rt.Fatalf("a call waits in worker %s beside a free slot", x.id)
	}
	listed := contains(&m.p.idle, x) || contains(&m.p.partly, x)
	alive := x.available() && !x.ended()
	if listed && !x.available() || alive && !listed {
		rt.Fatalf("worker %s is available %t, listed %t", x.id, x.available(), listed)
	}
	waits := m.p.queue.Len() > 0 || x.pins.Len() > 0
	if alive && waits {
		rt.Fatalf("a call waits beside a free slot of worker %s", x.id)
	}
	if x.gone() && x.pins.Len() > 0 && (x.state != poolstatus.WorkerDraining || x.busy < x.slots && !x.ended()) {
		rt.Fatalf("a call waits for worker %s, which is %s", x.id, x.state)
	}
}

func contains(f *fairqueue.Fifo[*Member], m *Member) bool {
	for l := f.Head; l != nil; l = l.Next() {
		if l.Value == m {
			return true
		}
	}
	return false
}

// countStalled counts from the waiters up what the pool keeps as a number.
func (m *poolModel) countStalled(x *Member) (n int) {
	for _, g := range m.grants {
		if g.member == x && slices.ContainsFunc(m.waiters, func(w *waiter) bool { return descends(w.ticket.line, g) }) {
			n++
		}
	}
	return n
}

func descends(l *Lineage, g *Grant) bool {
	for ; l != nil; l = l.parent {
		if l.grant == g {
			return true
		}
	}
	return false
}

// finish ends everything: then nothing waits, and every slot of the living can be had.
func (m *poolModel) finish() {
	for len(m.grants) > 0 {
		g := m.grants[0]
		m.grants = m.grants[1:]
		m.p.release(g)
		m.collect()
	}
	alive := 0
	for _, x := range m.members {
		if x.state == poolstatus.WorkerReady && !x.ended() {
			alive += x.slots
		}
	}
	if alive > 0 && m.p.queue.Len() > 0 {
		m.Fatalf("%d calls wait, and nothing runs", m.p.queue.Len())
	}
	m.p.Close()
	for _, w := range m.waiters {
		if g := <-w.granted; g != nil || errdefs.ReasonOf(w.err) != errdefs.Draining {
			m.Fatalf("closed: %v, %v", g, w.err)
		}
		m.leave(w)
	}
	if m.p.waiting != 0 || m.p.stalled != 0 {
		m.Fatalf("%d still wait, %d are stalled", m.p.waiting, m.p.stalled)
	}
}
