package pool

import (
	"context"
	"fmt"
	"slices"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// reload is a rolling reload that is under way. Only the reconciler touches it.
type reload struct {
	todo     []*seat
	underway int
	isUndone bool // if it ends early, the former command comes back, and that must not wait for old calls
	progress poolstatus.ReloadProgress
	steps    chan poolstatus.ReloadProgress // has room for all steps; closed at the end
	err      error                          // why it ended early; read by others once steps is closed
}

// Reload replaces every worker of the pool, at most a quarter at once, and calls tell with
// each step; tell may be nil. It returns when all old workers are gone. stopped is closed
// when the reconcilers have ended.
//
// If a fresh worker can't start, or ctx ends, the reload stops there: replaced workers
// stay replaced, and the others serve on.
func (p *Pool) Reload(ctx context.Context, stopped <-chan struct{}, tell func(poolstatus.ReloadProgress)) error {
	return p.runReload(ctx, stopped, &reload{}, tell)
}

func (p *Pool) runReload(ctx context.Context, stopped <-chan struct{}, r *reload, tell func(poolstatus.ReloadProgress)) error {
	select {
	case p.reloading <- struct{}{}:
		defer func() { <-p.reloading }()
	case <-stopped:
		return driver.Draining()
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while another reload of pool "+p.name+" was under way")
	}
	if err := p.do(ctx, stopped, func(_ context.Context, rec *reconciler) { rec.beginReload(r) }); err != nil {
		return err
	}
	gone := ctx.Done()
	for {
		select {
		case step, more := <-r.steps:
			if !more {
				return r.err
			}
			if tell != nil {
				tell(step)
			}
		case <-gone:
			gone = nil
			cause := errdefs.Ended(ctx, "while pool "+p.name+" was reloaded")
			if err := p.do(context.WithoutCancel(ctx), stopped, func(context.Context, *reconciler) { r.stop(cause) }); err != nil {
				return err
			}
		}
	}
}

// beginReload lists the workers to replace.
func (rec *reconciler) beginReload(r *reload) {
	rec.pool.generation.Add(1)
	rec.pool.codeVersion.Add(1)
	rec.takeClaimed()
	rec.retireAdopted()
	r.todo = slices.Clone(rec.seats)
	r.steps = make(chan poolstatus.ReloadProgress, len(r.todo)+1)
	r.progress = poolstatus.ReloadProgress{Pool: rec.pool.name, Total: len(r.todo)}
	r.steps <- r.progress
	rec.reload = r
}

// advance goes on with the pool's reload.
func (rec *reconciler) advance(ctx context.Context) {
	r := rec.reload
	if r == nil {
		return
	}
	for room := rec.replacementRoom(); room > 0; room-- {
		s := rec.nextToReload(r)
		if s == nil {
			break
		}
		rec.replaceOutdated(ctx, r, s)
	}
	if len(r.todo) > 0 || (r.underway > 0 && !rec.abandon(r)) {
		return
	}
	rec.reload = nil
	rec.pool.codeVersion.Add(1)
	if isReconfigured := r.isUndone && r.err == nil; isReconfigured {
		rec.pool.breaker.Reset()
	}
	if r.err == nil {
		rec.noteReloaded()
	}
	rec.report(r)
	close(r.steps)
}

// abandon reports whether a reload that is to be undone has ended but for the calls of old workers.
func (rec *reconciler) abandon(r *reload) bool {
	awaitsWorker := func(one *replacement) bool { return !one.tookOver } // Its takeover would report a step of r.
	if !r.isUndone || r.err == nil || slices.ContainsFunc(rec.replacements, awaitsWorker) {
		return false
	}
	for _, draining := range rec.replacements {
		draining.abandoned = true
	}
	return true
}

// nextToReload takes a seat off the list; nil: there is none now. Seats that were retired or claimed
// meanwhile are dropped. A seat that is being replaced for another reason comes later, because its
// fresh worker may be older than the reload.
func (rec *reconciler) nextToReload(r *reload) *seat {
	r.todo = slices.DeleteFunc(r.todo, func(s *seat) bool { return s.retired || s.isClaimed || s.isAside })
	i := slices.IndexFunc(r.todo, func(s *seat) bool { return !rec.isBeingReplaced(s) })
	if i < 0 {
		return nil
	}
	s := r.todo[i]
	r.todo = slices.Delete(r.todo, i, i+1)
	return s
}

func (rec *reconciler) replaceOutdated(ctx context.Context, r *reload, s *seat) {
	r.underway++
	var old driver.WorkerID
	if m := rec.workerIn(s); m != nil {
		old = m.id
	}
	rec.replace(ctx, &replacement{
		old: s, grace: drainBound, mayStay: true,
		onTakeover: func() {
			rec.pool.recycled.Add(poolstatus.RecycleReload)
			r.progress.Replaced++
			r.progress.Worker = old
			r.steps <- r.progress
		},
		onEnd: func(err error) {
			r.underway--
			if err != nil {
				r.stop(err)
			}
		},
	})
}

// workerIn is the worker in a seat, whatever its state; nil: there has been none.
func (rec *reconciler) workerIn(s *seat) *Member {
	rec.pool.mu.Lock()
	defer rec.pool.mu.Unlock()
	return s.member
}

// report emits the outcome of a reload.
func (rec *reconciler) report(r *reload) {
	p := rec.pool
	done := fmt.Sprintf("%d of %d workers replaced", r.progress.Replaced, r.progress.Total)
	if r.err == nil {
		if len(rec.claimed) > 0 && !r.isUndone {
			done += fmt.Sprintf("; %d sessions keep their own workers, with the code that those have", len(rec.claimed))
			p.log.Warn("sessions keep their own workers through a reload, with the old code", "sessions", len(rec.claimed))
		}
		p.event.emit(poolstatus.EventPoolReloaded, "", "", done)
		p.log.Info("pool reloaded", "workers", r.progress.Replaced)
		return
	}
	p.event.emit(poolstatus.EventReloadFailed, "", errdefs.ReasonOf(r.err), done+": "+r.err.Error())
	p.log.Error("reload ended early; the other workers serve on", "replaced", r.progress.Replaced, "of", r.progress.Total, "error", r.err)
}

// stop keeps the reload from replacing further workers.
func (r *reload) stop(err error) {
	r.todo = nil
	if r.err == nil {
		r.err = err
	}
}

// CodeVersion changes when a reload begins, and again when it ends, since old workers serve until then.
func (p *Pool) CodeVersion() uint64 { return p.codeVersion.Load() }
