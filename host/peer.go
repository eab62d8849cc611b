package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Peer is a host as the other nodes and the registry see it. It acts on this node alone, and forwards nothing.
type Peer struct{ host *Host }

// Peer returns what other nodes may ask of the host.
func (h *Host) Peer() *Peer { return &h.peer }

// Open runs a call that another node forwards to this one, as [Host.Open] does. ctx
// carries the call's deadline, and ends the call when it ends. The call runs here or is
// refused, and is never forwarded again: so when two nodes take each other for a session's
// owner, calls wait instead of going round.
//
// Errors: session_moved when this node isn't the session's owner (where the sender knows a
// higher epoch, only after half a second); fenced when it has no lease; and those of Host.Open.
// The call hasn't run then.
func (p *Peer) Open(ctx context.Context, f driver.Forwarded) (*Call, error) {
	if p.host.cfg.Carrier == nil || len(f.Callers) > 0 { // A call that another call waits for is never held back.
		return p.start(ctx, f)
	}
	return p.host.standInFor(p.host.cfg.Carrier.Receive(ctx, forwardedEngine{carriedEngine{p.host}, f}, f.Request))
}

func (p *Peer) start(ctx context.Context, f driver.Forwarded) (*Call, error) {
	ctx = p.findCallers(WithCallers(WithAncestors(ctx, f.Ancestors), f.Callers))
	ctx, c := p.host.newCall(ctx, f.Request)
	c.isForwarded = true
	c.startSpan(ctx)
	return c.opened(p.open(ctx, c, f))
}

func (p *Peer) open(ctx context.Context, c *Call, f driver.Forwarded) error {
	if err := f.Validate(); err != nil {
		return err
	}
	c.id, c.digest = f.ID, f.Digest
	if err := p.host.sessions.Admits(ctx, f.Session, f.Epoch); err != nil {
		return err
	}
	if err := p.host.callIDs.AwaitArrivals(ctx, &c.req); err != nil {
		return err
	}
	return c.openHere(firstOpening(ctx))
}

// ServeTool runs an exposed host tool for a worker of another node. ctx ends with the
// call there, and carries its ancestors ([WithAncestors], [WithCallers]); inv.Deadline shortens it. The
// tool may run while the host drains, because the calling worker holds a slot meanwhile.
//
// Errors: tool_not_found; queue_full; draining; those of the tool.
func (p *Peer) ServeTool(ctx context.Context, inv driver.Invocation) ([]byte, error) {
	result, err := p.serveTool(ctx, inv)
	if err != nil {
		return nil, errdefs.Locate(err, errdefs.Where{Node: p.host.cfg.Node, Session: string(inv.Session), Tool: names.Cut(inv.Tool), Call: inv.ID})
	}
	return result, nil
}

// serveTool runs the tool for ServeTool.
func (p *Peer) serveTool(ctx context.Context, inv driver.Invocation) ([]byte, error) {
	if err := p.host.life.Enter(lifetime.WhileDraining); err != nil {
		return nil, err
	}
	defer p.host.life.Exit()
	ctx, cancel := p.host.life.UntilStopping(ctx)
	defer cancel()
	ctx, done := until(ctx, inv.Deadline)
	defer done()
	if pool.LineageOf(ctx) == nil {
		ctx = pool.WithLineage(ctx, pool.SessionLineage(inv.Session))
	}
	ctx = tracing.Extract(p.findCallers(ctx), inv.Metadata)
	return p.host.tools.ServePeer(ctx, inv.Tool, inv.Payload)
}

// findCallers looks on this node for the callers that another node has named, and returns a
// context that knows their slots. Otherwise a call could wait for a slot that its own caller
// holds.
func (p *Peer) findCallers(ctx context.Context) context.Context {
	line := pool.LineageOf(ctx)
	for _, c := range line.Named() {
		if here := p.host.callOn(c); here != nil {
			return pool.WithLineage(ctx, line.Within(here))
		}
	}
	return ctx
}

// KeptResults has the results of named calls, which nodes copy to each other.
func (p *Peer) KeptResults() *keptresults.Store { return p.host.callIDs.Kept() }
