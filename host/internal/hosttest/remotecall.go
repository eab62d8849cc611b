package hosttest

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// Peers are the other nodes of a node's cluster. It implements driver.Peers.
type Peers struct{ node *Node }

// Peers returns the node's access to the others, for its engine's configuration.
func (n *Node) Peers() Peers { return Peers{n} }

// ServeTool implements driver.Peers.
func (p Peers) ServeTool(ctx context.Context, node string, inv driver.Invocation) ([]byte, error) {
	return p.node.serveTool(ctx, node, inv)
}

// CloseSession implements driver.Peers.
func (p Peers) CloseSession(ctx context.Context, node string, id driver.SessionID) error {
	return p.node.closePeerSession(ctx, node, id, afterItsCalls)
}

// TerminateSession implements driver.Peers.
func (p Peers) TerminateSession(ctx context.Context, node string, id driver.SessionID) error {
	return p.node.closePeerSession(ctx, node, id, withItsCalls)
}

// CloseIdleSession implements driver.Peers.
func (p Peers) CloseIdleSession(ctx context.Context, node string, id driver.SessionID, idle time.Duration) (hasEnded bool, _ error) {
	_, engine, _, err := p.node.reach(ctx, node)
	if err != nil {
		return false, err
	}
	there, end := detached(ctx)
	defer end(nil)
	return engine.CloseIdleSession(there, id, idle)
}

// SessionUse implements driver.Peers.
func (p Peers) SessionUse(ctx context.Context, node string, id driver.SessionID) (driver.SessionUse, error) {
	_, engine, _, err := p.node.reach(ctx, node)
	if err != nil {
		return driver.SessionUse{}, err
	}
	return engine.SessionUse(ctx, id)
}

// HandOver implements driver.Peers.
func (p Peers) HandOver(ctx context.Context, node string, s driver.SavedSession) error {
	return p.node.handOver(ctx, node, s)
}

// MoveSession implements driver.Peers.
func (p Peers) MoveSession(ctx context.Context, node string, id driver.SessionID, to driver.Owner) error {
	return p.node.movePeerSession(ctx, node, id, to)
}

// Open implements driver.Peers.
func (p Peers) Open(ctx context.Context, node string, f driver.Forwarded) (driver.Running, driver.Place, error) {
	to, engine, cut, err := p.node.reach(ctx, node)
	if err != nil {
		return nil, driver.Place{}, err
	}
	to.link.count()
	there, end := detached(ctx)
	r := newRemoteCall(p.node, to, cut, end)
	opened := make(chan error, 1)
	p.node.cluster.calls.Go(func() {
		defer close(opened)
		call, err := engine.Open(there, f)
		r.call = call
		if !r.pass(there) && err == nil {
			call.Close()
			err = unreachable(node, mayHaveRun)
		}
		opened <- err
	})
	select {
	case err = <-opened:
	case <-cut:
		err = unreachable(node, mayHaveRun)
	case <-ctx.Done():
		err = orContextEnd(ctx, unreachable(node, mayHaveRun)) // the node hasn't answered
	}
	if err != nil {
		end(err)
		p.node.cluster.calls.Go(func() { r.abandon(opened) })
		return nil, driver.Place{}, err
	}
	p.node.cluster.calls.Go(func() { r.relay(there) })
	p.node.cluster.calls.Go(func() { r.watch(ctx, node) })
	return r, r.call.Place(), nil
}

// remoteCall is a call on another node, on the side of the node that has forwarded it.
type remoteCall struct {
	from, to *Node
	call     *host.Call
	cut      <-chan struct{}
	end      context.CancelCauseFunc // ends the call's context on the other node
	messages chan driver.Message

	once   sync.Once
	done   chan struct{}
	result driver.Message // set before done is closed, as err is
	err    error
}

func newRemoteCall(from, to *Node, cut <-chan struct{}, end context.CancelCauseFunc) *remoteCall {
	return &remoteCall{from: from, to: to, cut: cut, end: end, messages: make(chan driver.Message), done: make(chan struct{})}
}

// abandon closes a call that has started although its caller has given up.
func (r *remoteCall) abandon(opened <-chan error) {
	if err, ok := <-opened; ok && err == nil {
		r.call.Close()
	}
}

func (r *remoteCall) pass(ctx context.Context) bool {
	return r.to.link.pass(ctx, r.cut) && r.from.link.pass(ctx, r.cut)
}

// relay passes the call's messages on until it has ended.
func (r *remoteCall) relay(ctx context.Context) {
	defer r.call.Close()
	for {
		m, err := r.call.Recv(ctx)
		if !r.pass(ctx) {
			return // watch ends the call
		}
		if err != nil || m.Last {
			r.finish(m, err)
			return
		}
		select {
		case r.messages <- m:
		case <-r.done:
			return
		}
	}
}

// watch ends the call when the connection breaks or ctx ends.
func (r *remoteCall) watch(ctx context.Context, node string) {
	select {
	case <-r.done:
	case <-r.cut:
		r.finish(driver.Message{}, unreachable(node, mayHaveRun))
	case <-ctx.Done():
		r.finish(driver.Message{}, context.Cause(ctx))
	}
}

func (r *remoteCall) finish(m driver.Message, err error) {
	r.once.Do(func() {
		r.result, r.err = m, err
		close(r.done)
		r.end(err)
	})
}

// Recv implements driver.Running.
func (r *remoteCall) Recv(ctx context.Context) (driver.Message, error) {
	select {
	case m := <-r.messages:
		return m, nil
	case <-r.done:
		return r.result, r.err
	case <-ctx.Done():
		return driver.Message{}, ctx.Err()
	}
}

// Send implements driver.Running.
func (r *remoteCall) Send(ctx context.Context, payload []byte) error {
	if !r.pass(ctx) {
		return orContextEnd(ctx, unreachable(r.to.id, mayHaveRun))
	}
	return r.call.Send(ctx, payload)
}

// CloseSend implements driver.Running.
func (r *remoteCall) CloseSend() error { return r.call.CloseSend() }

// Cancel implements driver.Running.
func (r *remoteCall) Cancel(cause error) { r.finish(driver.Message{}, cause) }

// Done implements driver.Running.
func (r *remoteCall) Done() <-chan struct{} { return r.done }

// Reach implements driver.Peers. A call finds out by itself that its node is away.
func (Peers) Reach(context.Context, string) error { return nil }

// AnnounceSession implements driver.Peers.
func (p Peers) AnnounceSession(ctx context.Context, node string, id driver.SessionID, _ string) error {
	_, engine, _, err := p.node.reach(ctx, node)
	if err != nil {
		return err
	}
	return engine.ExpectSession(id)
}

// SaveSession implements checkpoint.SessionPeers.
func (p Peers) SaveSession(ctx context.Context, node string, id driver.SessionID) (checkpoint.Record, error) {
	_, engine, _, err := p.node.reach(ctx, node)
	if err != nil {
		return checkpoint.Record{}, err
	}
	there, end := detached(ctx)
	defer end(nil)
	return engine.SaveSession(there, id)
}

// MoveSessionToPool implements checkpoint.SessionPeers.
func (p Peers) MoveSessionToPool(ctx context.Context, node string, id driver.SessionID, pool string) (string, error) {
	_, engine, _, err := p.node.reach(ctx, node)
	if err != nil {
		return "", err
	}
	there, end := detached(ctx)
	defer end(nil)
	return engine.MoveSessionToPool(there, id, pool)
}

// CopySession implements driver.Peers.
func (p Peers) CopySession(ctx context.Context, node string, from, to driver.SessionID) error {
	_, engine, _, err := p.node.reach(ctx, node)
	if err != nil {
		return err
	}
	there, end := detached(ctx)
	defer end(nil)
	return engine.CopySession(there, from, to)
}
