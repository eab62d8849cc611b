package hosttest

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// link is a node's connection to all others.
type link struct {
	mu           sync.Mutex // guards all below
	unreachable  bool
	offeredCalls int // calls that others wanted to forward
	delay        time.Duration
	cut          chan struct{} // closed and replaced when all running calls are lost
	passing      chan struct{} // closed while messages pass
}

func newLink() *link {
	flows := make(chan struct{})
	close(flows)
	return &link{cut: make(chan struct{}), passing: flows}
}

// SetReachable says whether other nodes can reach this one. Running calls go on.
func (n *Node) SetReachable(on bool) {
	n.link.mu.Lock()
	defer n.link.mu.Unlock()
	n.link.unreachable = !on
}

// Asked counts the calls that other nodes tried to forward to this one.
func (n *Node) Asked() int {
	n.link.mu.Lock()
	defer n.link.mu.Unlock()
	return n.link.offeredCalls
}

func (w *link) count() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.offeredCalls++
}

// SetDelay delays all messages to and from the node.
func (n *Node) SetDelay(d time.Duration) {
	n.link.mu.Lock()
	defer n.link.mu.Unlock()
	n.link.delay = d
}

// SetHung holds all messages to and from the node until it's called with false.
// Connections don't break.
func (n *Node) SetHung(on bool) {
	n.link.mu.Lock()
	defer n.link.mu.Unlock()
	select {
	case <-n.link.passing:
		if on {
			n.link.passing = make(chan struct{})
		}
	default:
		if !on {
			close(n.link.passing)
		}
	}
}

// Cut breaks all calls between the node and others.
func (n *Node) Cut() {
	n.link.mu.Lock()
	defer n.link.mu.Unlock()
	close(n.link.cut)
	n.link.cut = make(chan struct{})
}

func (w *link) state() (closed bool, delay time.Duration, cut, flows <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unreachable, w.delay, w.cut, w.passing
}

// pass waits until a message has passed. It returns false if the message is lost.
func (w *link) pass(ctx context.Context, cut <-chan struct{}) bool {
	_, delay, _, flows := w.state()
	if delay > 0 {
		t := time.NewTimer(delay)
		defer t.Stop()
		select {
		case <-t.C:
		case <-ctx.Done():
			return false
		}
	}
	select {
	case <-flows:
		return true
	case <-cut:
	case <-ctx.Done():
	}
	return false
}

// The values for the parameter ran of unreachable.
const (
	mayHaveRun = true
	hasNotRun  = false
)

func unreachable(node string, ran bool) error {
	e := errdefs.New(errdefs.HostUnreachable, "node %s can't be reached", node)
	e.MayHaveRun = ran
	return e
}

// reach returns the engine of another node, if this node can reach it.
func (n *Node) reach(ctx context.Context, id string) (*Node, *host.Peer, <-chan struct{}, error) {
	n.cluster.mu.Lock()
	to := n.cluster.nodes[id]
	var engine *host.Peer
	if to != nil && to.engine != nil {
		engine = to.engine.Peer()
	}
	n.cluster.mu.Unlock()
	if engine == nil {
		return nil, nil, nil, unreachable(id, hasNotRun)
	}
	closed, _, cut, _ := to.link.state()
	closedHere, _, _, _ := n.link.state()
	if closed || closedHere {
		return nil, nil, nil, unreachable(id, hasNotRun)
	}
	if !n.link.pass(ctx, cut) || !to.link.pass(ctx, cut) {
		return nil, nil, nil, orContextEnd(ctx, unreachable(id, hasNotRun))
	}
	return to, engine, cut, nil
}

// orContextEnd returns err while ctx hasn't ended. Afterwards it returns the cause of ctx, with the
// MayHaveRun of err.
func orContextEnd(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return err
	}
	e := *errdefs.Of(context.Cause(ctx))
	e.MayHaveRun = errdefs.MayHaveRun(err)
	return &e
}

// detached returns a context for what runs on another node: it has the deadline and the
// end of ctx, and none of its values.
func detached(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	return context.WithCancelCause(valueless{ctx})
}

// valueless is a context without values.
type valueless struct{ context.Context } //nolint:containedctx // valueless is itself a context

// Value implements context.Context.
func (valueless) Value(any) any { return nil }

// The values for the parameter terminate of closePeerSession.
const (
	withItsCalls  = true
	afterItsCalls = false
)

// closePeerSession ends a session of another node.
func (n *Node) closePeerSession(ctx context.Context, node string, id driver.SessionID, terminate bool) error {
	_, engine, _, err := n.reach(ctx, node)
	if err != nil {
		return err
	}
	there, end := detached(ctx)
	defer end(nil)
	if terminate {
		return engine.TerminateSession(there, id)
	}
	return engine.CloseSession(there, id)
}

// movePeerSession has another node hand a session over.
func (n *Node) movePeerSession(ctx context.Context, node string, id driver.SessionID, to driver.Owner) error {
	_, engine, _, err := n.reach(ctx, node)
	if err != nil {
		return err
	}
	there, end := detached(ctx)
	defer end(nil)
	return engine.HandOverSession(sessions.ByHand(there), id, to)
}

// serveTool runs a host tool on another node.
func (n *Node) serveTool(ctx context.Context, node string, inv driver.Invocation) ([]byte, error) {
	_, engine, _, err := n.reach(ctx, node)
	if err != nil {
		return nil, err
	}
	there, end := detached(ctx)
	defer end(nil)
	there = host.WithCallers(host.WithAncestors(there, host.Ancestors(ctx)), host.Callers(ctx))
	return engine.ServeTool(identity.WithReplica(there, identity.ReplicaOf(ctx)), inv)
}

// handOver gives another node what was saved of a session.
func (n *Node) handOver(ctx context.Context, node string, s driver.SavedSession) error {
	_, engine, _, err := n.reach(ctx, node)
	if err != nil {
		return err
	}
	return engine.TakeSaved(s)
}
