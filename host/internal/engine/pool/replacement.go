package pool

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// replacement replaces a worker that is in service. A second seat is opened; once its
// worker is ready, the old seat is retired. So a fresh worker that can't start leaves
// everything as it was, the old worker may die meanwhile, and the pool never has fewer
// workers than it wants. The exception is a swap, see swap.go.
type replacement struct {
	old, fresh *seat
	grace      time.Duration // how long the old worker's calls may go on
	mayStay    bool          // the old worker may go on for its sessions; see stay
	tookOver   bool          // the fresh worker is ready, and the old seat is retired
	isSwap     bool          // the old seat was retired before the fresh worker's start
	abandoned  bool          // its reload has ended early, and the old worker still drains
	onTakeover func()        // called then; may be nil
	onEnd      func(error)   // called once, when the old worker is gone or the fresh one couldn't start; may be nil
}

// finish reports how the replacement ended.
func (r *replacement) finish(err error) {
	if r.onEnd != nil {
		r.onEnd(err)
	}
}

// replace begins a replacement.
func (rec *reconciler) replace(ctx context.Context, r *replacement) {
	r.fresh = &seat{replaces: r.old, isOptional: r.mayStay, oldIsGone: make(chan struct{})}
	rec.open(ctx, r.fresh)
	rec.replacements = append(rec.replacements, r)
}

// updateReplacements advances all replacements, and removes the replacements that have ended.
func (rec *reconciler) updateReplacements() {
	rec.replacements = slices.DeleteFunc(rec.replacements, func(r *replacement) bool {
		over, err := rec.updateReplacement(r)
		if over {
			r.finish(err)
		}
		return over
	})
}

// updateReplacement retires the old seat once the fresh worker is ready, and reports
// whether the replacement has ended.
func (rec *reconciler) updateReplacement(r *replacement) (over bool, err error) {
	p := rec.pool
	p.mu.Lock()
	fresh := r.fresh.member
	arrived := fresh != nil && (fresh.state == poolstatus.WorkerReady || fresh.claim != nil)
	wantsSwap := fresh != nil && fresh.isSwapped
	staysWithSession := (r.old.isClaimed && !r.old.retired) || (r.old.member != nil && r.old.member.stay.hasBegun)
	fault, gone := r.fresh.fault, r.old.vacant || staysWithSession
	p.mu.Unlock()
	switch {
	case r.tookOver:
		return gone, nil
	case arrived:
		r.tookOver = true
		rec.nameSuccessor(r)
		if r.mayStay && !r.isSwap {
			p.allowStay(r.old)
		}
		rec.retireSeat(r.old, r.grace)
		if r.onTakeover != nil {
			r.onTakeover()
		}
		return gone || r.old.isClaimed, nil
	case fault != nil && r.isSwap && r.old.retired:
		return true, swapFailed(fault)
	case fault != nil:
		rec.retireSeat(r.fresh, 0)
		return true, fault
	case wantsSwap:
		rec.updateSwap(r, gone)
	}
	return false, nil
}

// nameSuccessor has the old worker's sessions go to the fresh worker. Any other worker may be the
// next to be replaced, and the sessions would move again.
func (rec *reconciler) nameSuccessor(r *replacement) {
	rec.pool.mu.Lock()
	defer rec.pool.mu.Unlock()
	if r.old.member != nil {
		r.old.member.successor = r.fresh.member
	}
}

// isBeside reports whether the fresh seat is one more than the pool wants.
func (r *replacement) isBeside() bool { return !r.tookOver && !r.isSwap }

// incoming counts the seats that are to replace others.
func (rec *reconciler) incoming() (n int) {
	for _, r := range rec.replacements {
		if r.isBeside() {
			n++
		}
	}
	return n
}

// isIncoming reports whether a seat is to replace another one.
func (rec *reconciler) isIncoming(s *seat) bool {
	return slices.ContainsFunc(rec.replacements, func(r *replacement) bool { return r.fresh == s && r.isBeside() })
}

// isBeingReplaced reports whether a seat is the old or the fresh one of a replacement.
func (rec *reconciler) isBeingReplaced(s *seat) bool {
	return slices.ContainsFunc(rec.replacements, func(r *replacement) bool {
		return !r.tookOver && (r.old == s || r.fresh == s)
	})
}

// replacementRoom is how many replacements may begin by themselves: at most a quarter of
// the workers are replaced at once. None begins during a swap, since it could take the GPUs that the swap frees.
func (rec *reconciler) replacementRoom() int {
	if slices.ContainsFunc(rec.replacements, func(r *replacement) bool { return r.isSwap && !r.tookOver }) {
		return 0
	}
	return min(max(rec.pool.wanted()/4, 1)-rec.incoming(), rec.surgeRoom())
}

// surgeRoom is how many replacements may begin at an operator's request. Old and new
// workers together are never more than twice what the pool wants, however long the old
// workers' calls go on. There is room for one more to undo a change that has ended early.
func (rec *reconciler) surgeRoom() int {
	room := max(rec.pool.wanted(), 1) - len(rec.replacements)
	if slices.ContainsFunc(rec.replacements, func(r *replacement) bool { return r.abandoned }) {
		room++
	}
	return room
}
