package pool

import (
	"container/heap"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// In a full queue, the queue name with the most waiting calls gives way: its newest call fails, and the call that has just
// arrived takes the place.

// displaceFor makes room for t in a full queue, unless that would leave the queue name of t with more calls than the
// name that gives way. The pool's mutex is held.
func (p *Pool) displaceFor(t *Ticket) bool {
	victim := p.holders.victimFor(t.flow)
	if victim == nil {
		return false
	}
	victim.drop()
	if victim.displaced != nil && !IsDone(victim.displaced) {
		close(victim.displaced)
	}
	if w := victim.waiter; w != nil {
		w.entry.Leave()
		p.forgetWait(w)
		w.err = victim.GaveWay()
		w.granted <- nil // The channel has room for its one answer.
	}
	return true
}

// Displaced is closed when a call that has called Wait has to give way. The call then fails with GaveWay.
func (t *Ticket) Displaced() <-chan struct{} { return t.displaced }

// GaveWay is the error of a call that has lost its place in a full queue.
func (t *Ticket) GaveWay() error {
	e := errdefs.New(errdefs.QueueFull, "the queue of pool %s is full, and the call gave way, since its queue name has the most waiting calls", t.pool.name)
	e.Hint = "the call hasn't run; make fewer calls at once, or add workers"
	return e
}

// mayGiveWay is false for a job, whose caller may have been told that it's accepted, and for a call that a worker has given back.
func (t *Ticket) mayGiveWay() bool { return !t.isJob && !t.isStored && !t.revoked }

// holders are the tickets that are held. They are sorted by queue name only from when the queue is full until it's empty
// again, so that other calls pay for no map.
type holders struct {
	unsorted fairqueue.Fifo[*Ticket]
	byFlow   map[fairqueue.Flow]*flowTickets // nil: all are in unsorted
	largest  flowHeap
}

// flowTickets are the held tickets of one queue name.
type flowTickets struct {
	count    int
	yielding fairqueue.Fifo[*Ticket] // those that may give way, oldest first
	index    int                     // in holders.largest
}

func (h *holders) add(t *Ticket) {
	t.place.Value = t
	if h.byFlow == nil {
		h.unsorted.Push(&t.place)
		return
	}
	f := h.byFlow[t.flow]
	if f == nil {
		f = &flowTickets{}
		h.byFlow[t.flow] = f
		heap.Push(&h.largest, f)
	}
	f.count++
	if t.mayGiveWay() {
		f.yielding.Push(&t.place)
		heap.Fix(&h.largest, f.index)
	}
}

func (h *holders) remove(t *Ticket) {
	t.place.Leave()
	if h.byFlow == nil {
		return
	}
	f := h.byFlow[t.flow]
	f.count--
	if f.count > 0 {
		heap.Fix(&h.largest, f.index)
		return
	}
	heap.Remove(&h.largest, f.index)
	delete(h.byFlow, t.flow)
	if len(h.byFlow) == 0 {
		h.byFlow, h.largest = nil, nil
	}
}

// victimFor returns the ticket that gives way to a call of the flow, or nil.
func (h *holders) victimFor(flow fairqueue.Flow) *Ticket {
	if h.unsorted.Len() > 0 {
		h.byFlow = map[fairqueue.Flow]*flowTickets{}
		for l := h.unsorted.Pop(); l != nil; l = h.unsorted.Pop() {
			h.add(l.Value)
		}
	}
	withArrival := 1
	if own := h.byFlow[flow]; own != nil {
		withArrival += own.count
	}
	if len(h.largest) == 0 || h.largest[0].yielding.Len() <= withArrival {
		return nil
	}
	return h.largest[0].yielding.Tail.Value
}

// flowHeap is a [heap.Interface] whose first flow has the most tickets that may give way.
type flowHeap []*flowTickets

func (h *flowHeap) Len() int { return len(*h) }

func (h *flowHeap) Less(i, j int) bool { return (*h)[i].yielding.Len() > (*h)[j].yielding.Len() }

func (h *flowHeap) Swap(i, j int) {
	all := *h
	all[i], all[j] = all[j], all[i]
	all[i].index, all[j].index = i, j
}

func (h *flowHeap) Push(x any) {
	f, _ := x.(*flowTickets)
	f.index = len(*h)
	*h = append(*h, f)
}

func (h *flowHeap) Pop() any {
	all := *h
	last := all[len(all)-1]
	all[len(all)-1] = nil
	*h = all[:len(all)-1]
	return last
}
