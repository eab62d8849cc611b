package pool

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Lineage names the calls that a call is nested in. None of them can end before that call does.
// A Lineage travels in the context of host tools.
type Lineage struct {
	session driver.SessionID
	grant   *Grant // the call's slot on a worker here; nil: it has none, or isn't known
	parent  *Lineage
	// callers are the calls on workers that another node has named, newest first. They cover this
	// call and the calls that it's nested in.
	callers []driver.RunningCall
}

type lineageKey struct{}

// WithLineage is the context in which the calls of l run.
func WithLineage(ctx context.Context, l *Lineage) context.Context {
	return context.WithValue(ctx, lineageKey{}, l)
}

// LineageOf is the lineage of a call with ctx; nil: it isn't nested.
func LineageOf(ctx context.Context) *Lineage {
	l, _ := ctx.Value(lineageKey{}).(*Lineage)
	return l
}

// Has reports whether one of the calls belongs to a session.
func (l *Lineage) Has(id driver.SessionID) bool {
	for ; l != nil; l = l.parent {
		if l.session == id && id != "" {
			return true
		}
	}
	return false
}

// SessionLineage is the lineage within a call of which only the session is known.
func SessionLineage(id driver.SessionID) *Lineage { return &Lineage{session: id} }

// WithNested is the context of calls that a call with ctx makes.
func WithNested(ctx context.Context) context.Context {
	return WithLineage(ctx, &Lineage{parent: LineageOf(ctx)})
}

// Caller returns the session of the parent call, which makes the nested call, and its epoch there.
// Both come from the engine, not from the worker. The id is empty if the parent call runs on no
// worker here, or in no session.
func (l *Lineage) Caller() (id driver.SessionID, epoch uint64) {
	if l == nil || l.grant == nil || l.grant.ticket.session == "" {
		return "", 0
	}
	return l.grant.ticket.session, l.grant.epoch.Load()
}

// Grant is the parent call's slot; nil: that call runs on no worker here.
func (l *Lineage) Grant() *Grant {
	if l == nil {
		return nil
	}
	return l.grant
}

// Metadata returns the metadata of the parent call, or nil if that call is in no trace or runs on no
// worker here.
func (l *Lineage) Metadata() map[string]string {
	if l == nil || l.grant == nil || l.grant.ticket.metadata == nil {
		return nil
	}
	return *l.grant.ticket.metadata
}

// Replica returns the Request.Replica of the innermost call that has one and runs on a worker here, or "".
func (l *Lineage) Replica() string {
	for ; l != nil; l = l.parent {
		if l.grant != nil && l.grant.ticket.replica != "" {
			return l.grant.ticket.replica
		}
	}
	return ""
}

// Holds reports whether g is the grant of one of the calls.
func (l *Lineage) Holds(g *Grant) bool {
	for ; l != nil; l = l.parent {
		if g != nil && l.grant == g {
			return true
		}
	}
	return false
}

// OwnAncestor is the error of a call that would wait for one of its own ancestors.
func OwnAncestor() error {
	e := errdefs.New(errdefs.CallCycle, "the call was made by a call of the same session, which it would wait for")
	e.Hint = "call without the session, or from outside"
	return e
}

// Descent is the lineage of the calls that a worker's call makes; nil: that call doesn't
// run on this worker. The worker names the call, so it counts only there.
func (p *Pool) Descent(worker driver.WorkerID, call string) *Lineage {
	g := p.runs(worker, call)
	if g == nil {
		return nil
	}
	g.outlives.Store(false)
	return &Lineage{session: g.ticket.session, grant: g, parent: g.ticket.line}
}

// CallerOf returns the Request.Caller of a call that a worker runs; empty: it has none, or doesn't run there.
func (p *Pool) CallerOf(worker driver.WorkerID, call string) string {
	if g := p.runs(worker, call); g != nil {
		return g.ticket.caller
	}
	return ""
}

// runs finds a running call by its worker and id; nil: there is none. A worker begins a prefetched
// call before the host has released the call ahead of it, so prefetched calls count.
// If calls of two sessions have the id, it finds none: either may be the wrong caller's.
func (p *Pool) runs(worker driver.WorkerID, call string) (found *Grant) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.serving[worker]
	if m == nil {
		return nil
	}
	for _, grants := range [...]*fairqueue.Fifo[*Grant]{&m.running, &m.prefetched} {
		for l := grants.Head; l != nil; l = l.Next() {
			switch g := l.Value; {
			case g.ticket.call != call:
			case found == nil:
				found = g
			case found.ticket.session != g.ticket.session:
				return nil
			}
		}
	}
	return found
}

// Ancestors names the sessions of the calls, each once, for another node.
func (l *Lineage) Ancestors() []driver.SessionID {
	var chain []driver.SessionID
	for ; l != nil; l = l.parent {
		if !slices.Contains(chain, l.session) {
			chain = append(chain, l.session)
		}
	}
	return chain
}

// maxCallers is how many calls on workers nodes tell each other of. A call that is nested
// deeper may wait for itself until queue_timeout.
const maxCallers = 64

// Callers names the calls that run on workers, newest first, for another node.
func (l *Lineage) Callers() (all []driver.RunningCall) {
	for ; l != nil && len(all) < maxCallers; l = l.parent {
		if l.grant != nil {
			all = append(all, driver.RunningCall{Worker: l.grant.member.id, ID: l.grant.ticket.call})
		}
		if l.callers != nil { // these include the callers of l's parents
			all = append(all, l.callers...)
			break
		}
	}
	return all[:min(len(all), maxCallers)]
}

// WithCallers is l with the calls that another node has named.
func (l *Lineage) WithCallers(callers []driver.RunningCall) *Lineage {
	if l == nil || len(callers) == 0 {
		return l
	}
	named := *l
	named.callers = callers[:min(len(callers), maxCallers)]
	return &named
}

// Named returns the calls that another node has named.
func (l *Lineage) Named() []driver.RunningCall {
	if l == nil {
		return nil
	}
	return l.callers
}

// Within is l with its oldest call nested in outer.
func (l *Lineage) Within(outer *Lineage) *Lineage {
	if l == nil {
		return outer
	}
	inner := *l
	inner.parent = l.parent.Within(outer)
	return &inner
}

// LineageOfSessions is the lineage that another node names; nil: none. The slots that its
// calls hold aren't known here.
func LineageOfSessions(chain []driver.SessionID) (l *Lineage) {
	for _, id := range slices.Backward(chain) {
		l = &Lineage{session: id, parent: l}
	}
	return l
}
