package durability

import (
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

// A tick is a time, counted in steps of lookEvery from the agenda's start.
type tick = int64

const (
	nextTick  tick = 0             // it has always passed, so Run's next look takes the dict
	unplanned tick = math.MaxInt64 // the dict is under no tick: lookAt has taken it, or it has left the agenda
)

// agenda lists the dicts of each worker by the time at which Run has to look at them. So a look costs nothing for the
// dicts that only wait. Its methods don't block, and take no other lock.
type agenda struct {
	start time.Time

	mu      sync.Mutex // guards workers, their fields, and the writes to dict.dueAt
	workers map[*pool.Member]*workerAgenda
}

type workerAgenda struct {
	all    map[*dict]struct{}
	byTick map[tick]map[*dict]struct{} // at most checkEvery/lookEvery ticks lie ahead
}

func newAgenda() *agenda {
	return &agenda{start: time.Now(), workers: map[*pool.Member]*workerAgenda{}}
}

// add lists a new dict, and makes it due.
func (a *agenda) add(d *dict) {
	a.mu.Lock()
	defer a.mu.Unlock()
	w := a.workers[d.member]
	if w == nil {
		w = &workerAgenda{all: map[*dict]struct{}{}, byTick: map[tick]map[*dict]struct{}{}}
		a.workers[d.member] = w
	}
	w.all[d] = struct{}{}
	w.move(d, nextTick)
}

func (a *agenda) remove(d *dict) {
	a.mu.Lock()
	defer a.mu.Unlock()
	w := a.workers[d.member]
	w.move(d, unplanned)
	delete(w.all, d)
	if len(w.all) == 0 {
		delete(a.workers, d.member)
	}
}

// lookSoon has Run's next look take a dict. It must follow each event that can bring one of the dict's jobs forward.
func (a *agenda) lookSoon(d *dict) { a.bringForward(d, nextTick) }

// plan has Run look at a dict at the given time, unless the dict is due earlier.
func (a *agenda) plan(d *dict, at time.Time) { a.bringForward(d, a.tickOf(at)) }

// take returns the dicts of a worker that are due. The caller plans the next look at each of them. An event between
// take and plan makes the dict due again, so it isn't missed.
func (a *agenda) take(member *pool.Member, until time.Time) (due []*dict) {
	a.mu.Lock()
	defer a.mu.Unlock()
	w, last := a.workers[member], a.tickOf(until)
	if w == nil {
		return nil
	}
	for at, dicts := range w.byTick {
		if at > last {
			continue
		}
		for d := range dicts {
			d.dueAt.Store(unplanned)
			due = append(due, d)
		}
		delete(w.byTick, at)
	}
	return due
}

// members lists the workers that have a dict.
func (a *agenda) members() []*pool.Member {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Keys(a.workers))
}

// dictsOf lists all dicts of a worker.
func (a *agenda) dictsOf(member *pool.Member) []*dict {
	a.mu.Lock()
	defer a.mu.Unlock()
	if w := a.workers[member]; w != nil {
		return slices.Collect(maps.Keys(w.all))
	}
	return nil
}

func (a *agenda) tickOf(t time.Time) tick { return max(nextTick, tick(t.Sub(a.start)/lookEvery)) }

func (a *agenda) bringForward(d *dict, to tick) {
	if d.dueAt.Load() <= to { // The calls of a busy session take no lock.
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	w := a.workers[d.member]
	if w == nil || d.dueAt.Load() <= to {
		return
	}
	if _, isListed := w.all[d]; isListed {
		w.move(d, to)
	}
}

func (w *workerAgenda) move(d *dict, to tick) {
	delete(w.byTick[d.dueAt.Swap(to)], d)
	if to == unplanned {
		return
	}
	if w.byTick[to] == nil {
		w.byTick[to] = map[*dict]struct{}{}
	}
	w.byTick[to][d] = struct{}{}
}
