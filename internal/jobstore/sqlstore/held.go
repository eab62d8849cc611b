package sqlstore

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// runID names one run: a job, from when a node has taken it.
type runID struct {
	nonce string
	taken int64
}

// heldRuns has the runs that this node has taken, from before that commit until their outcomes are stored.
type heldRuns struct {
	mu     sync.Mutex // guards all below, and each heldRun
	byID   map[runID]*heldRun
	byPool map[string]int // the runs that haven't ended
}

type heldRun struct {
	pool     string
	hasEnded bool
	stopped  context.Context //nolint:containedctx // It's jobstore.Run.Stop.
	stop     context.CancelFunc
	progress *jobwire.Progress // nil: the latest report is stored
}

func (h *heldRuns) count(pool string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byPool[pool]
}

func (h *heldRuns) add(id runID, pool string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	run := &heldRun{pool: pool}
	run.stopped, run.stop = context.WithCancel(context.Background())
	h.byID[id] = run
	h.byPool[pool]++
}

// with calls f under the lock, and reports whether the run is held.
func (h *heldRuns) with(id runID, f func(*heldRun)) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	run := h.byID[id]
	if run != nil {
		f(run)
	}
	return run != nil
}

func (h *heldRuns) has(id runID) bool { return h.with(id, func(*heldRun) {}) }

// end frees a run's room, so that the transaction with its outcome can take the next job.
func (h *heldRuns) end(id runID) {
	h.with(id, func(run *heldRun) {
		if !run.hasEnded {
			run.hasEnded = true
			h.byPool[run.pool]--
		}
	})
}

func (h *heldRuns) remove(id runID) {
	h.end(id)
	h.with(id, func(*heldRun) { delete(h.byID, id) })
}

func (h *heldRuns) stop(id runID) { h.with(id, func(run *heldRun) { run.stop() }) }

func (h *heldRuns) stopped(id runID) (stopped context.Context) {
	h.with(id, func(run *heldRun) { stopped = run.stopped }) //nolint:fatcontext // It only reads.
	return stopped
}

func (h *heldRuns) report(id runID, p jobwire.Progress) {
	p = jobwire.Progress{Done: tooltypes.Finite(p.Done), Total: tooltypes.Finite(p.Total), Message: shorten(p.Message)}
	h.with(id, func(run *heldRun) { run.progress = &p })
}

// takeProgress returns nil if a run has reported nothing new.
func (h *heldRuns) takeProgress(id runID) (p *jobwire.Progress) {
	h.with(id, func(run *heldRun) { p, run.progress = run.progress, nil })
	return p
}
