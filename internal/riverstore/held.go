package riverstore

import (
	"sync"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// heldRuns has the runs that this node has fetched, until their outcomes are stored.
type heldRuns struct {
	hasRoom chan struct{} // holds a token after a fetch

	mu     sync.Mutex // guards all below, and each heldRun
	byID   map[int64]*heldRun
	byPool map[string]int // the runs that haven't ended, and the room of a fetch that is under way
}

type heldRun struct {
	pool      string
	job       job    // as readAhead has found it
	call      []byte // nil: the run reads both itself
	hasEnded  bool
	stop      chan struct{}
	isStopped bool
	progress  *jobwire.Progress // nil: the latest report is stored
}

func (h *heldRuns) count(pool string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byPool[pool]
}

// reserve takes all room below a limit for a fetch, so that no job is released for the same room meanwhile.
func (h *heldRuns) reserve(pool string, limit int) (room int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	room = max(limit-h.byPool[pool], 0)
	h.byPool[pool] += room
	return room
}

func (h *heldRuns) unreserve(pool string, room int) {
	h.mu.Lock()
	h.byPool[pool] -= room
	h.mu.Unlock()
	select {
	case h.hasRoom <- struct{}{}:
	default:
	}
}

func (h *heldRuns) add(id int64, pool string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.byID[id] = &heldRun{pool: pool, stop: make(chan struct{})}
	h.byPool[pool]++
}

// with calls f under the lock, and reports whether the run is held.
func (h *heldRuns) with(id int64, f func(*heldRun)) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	run := h.byID[id]
	if run != nil {
		f(run)
	}
	return run != nil
}

func (h *heldRuns) has(id int64) bool { return h.with(id, func(*heldRun) {}) }

// end frees a run's room, so that the transaction with its outcome can release the next job.
func (h *heldRuns) end(id int64) {
	h.with(id, func(run *heldRun) {
		if !run.hasEnded {
			run.hasEnded = true
			h.byPool[run.pool]--
		}
	})
}

func (h *heldRuns) remove(id int64) {
	h.end(id)
	h.with(id, func(*heldRun) { delete(h.byID, id) })
}

func (h *heldRuns) stop(id int64) {
	h.with(id, func(run *heldRun) {
		if !run.isStopped {
			run.isStopped = true
			close(run.stop)
		}
	})
}

func (h *heldRuns) stopped(id int64) (stop <-chan struct{}) {
	h.with(id, func(run *heldRun) { stop = run.stop })
	return stop
}

func (h *heldRuns) report(id int64, p jobwire.Progress) {
	p = jobwire.Progress{Done: tooltypes.Finite(p.Done), Total: tooltypes.Finite(p.Total), Message: shorten(p.Message)}
	h.with(id, func(run *heldRun) { run.progress = &p })
}

// takeProgress returns nil if a run has reported nothing new.
func (h *heldRuns) takeProgress(id int64) (p *jobwire.Progress) {
	h.with(id, func(run *heldRun) { p, run.progress = run.progress, nil })
	return p
}
