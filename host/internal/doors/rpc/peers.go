package rpc

import (
	"context"
	"errors"
	"io"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// NewPeers gives an engine access to the engines of other nodes. dial returns the
// connection to a node; connections stay open, and their owner closes them. When a
// connection breaks after a call was sent, the error is host_unreachable with
// MayHaveRun. When it breaks earlier, the call hasn't run.
func NewPeers(dial func(ctx context.Context, node string) (grpc.ClientConnInterface, error)) checkpoint.SessionPeers {
	return &peers{dial: dial, muxes: map[string]peerMux{}}
}

type peers struct {
	dial    func(ctx context.Context, node string) (grpc.ClientConnInterface, error)
	running sync.WaitGroup

	mu    sync.Mutex         // guards muxes
	muxes map[string]peerMux // by node
}

// Open implements [driver.Peers].
func (p *peers) Open(ctx context.Context, node string, f driver.Forwarded) (driver.Running, driver.Place, error) {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return nil, driver.Place{}, err
	}
	r := newRemoteRun(ctx, node)
	if readsByID(f.Request) && !f.Input {
		r.announceCancel(ctx)
	}
	if r.stream, err = p.openPeerStream(r.streamCtx, node, conn); err != nil { //nolint:contextcheck // the run's own is within ctx
		defer r.end(errEnded)
		return nil, driver.Place{}, peerError(r.ctx, node, err, hasNotRun) //nolint:contextcheck // likewise
	}
	place, err := r.open(f)
	if err != nil {
		r.end(errEnded)
		return nil, driver.Place{}, err
	}
	return r, place, nil
}

// conn returns the connection to a node. When it fails, nothing was sent.
func (p *peers) conn(ctx context.Context, node string) (grpc.ClientConnInterface, error) {
	conn, err := p.dial(ctx, node)
	var own *errdefs.Error
	if err == nil || errors.As(err, &own) {
		return conn, err
	}
	return nil, errdefs.Wrap(errdefs.HostUnreachable, err, "node %s", node)
}

// Reach implements [driver.Peers].
func (p *peers) Reach(ctx context.Context, node string) error {
	_, err := p.conn(ctx, node)
	return err
}

// ServeTool implements [driver.Peers].
func (p *peers) ServeTool(ctx context.Context, node string, inv driver.Invocation) ([]byte, error) {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return nil, err
	}
	ctx, cancel := untilDeadline(ctx, inv)
	defer cancel()
	s, err := snakepitv1.NewPeerClient(conn).ServeTool(ctx)
	if err != nil {
		return nil, peerError(ctx, node, err, hasNotRun)
	}
	sent := false
	first := &snakepitv1.PeerServeToolRequest{Invocation: peerInvocationOf(ctx, inv)}
	err = split(inv.Payload, func(part []byte, more bool) error {
		first.Payload, first.More = part, more
		sent = !more
		err := s.Send(first)
		first = &snakepitv1.PeerServeToolRequest{}
		return err
	})
	if err == nil {
		err = s.CloseSend()
	}
	if err != nil && !errors.Is(err, io.EOF) { // EOF: the node refused it, and recvWhole returns the reason
		return nil, peerError(ctx, node, err, sent)
	}
	_, result, err := recvWhole(s.Recv)
	if err != nil {
		return nil, peerError(ctx, node, err, sent)
	}
	return result, nil
}

func untilDeadline(ctx context.Context, inv driver.Invocation) (context.Context, context.CancelFunc) {
	if inv.Deadline.IsZero() {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, inv.Deadline)
}

// CloseSession implements [driver.Peers].
func (p *peers) CloseSession(ctx context.Context, node string, id driver.SessionID) error {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return err
	}
	_, err = snakepitv1.NewPeerClient(conn).CloseSession(ctx, &snakepitv1.PeerCloseSessionRequest{Session: string(id)})
	return peerError(ctx, node, err, mayHaveRun)
}

// TerminateSession implements [driver.Peers].
func (p *peers) TerminateSession(ctx context.Context, node string, id driver.SessionID) error {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return err
	}
	_, err = snakepitv1.NewPeerClient(conn).CloseSession(ctx, &snakepitv1.PeerCloseSessionRequest{Session: string(id), Terminate: true})
	return peerError(ctx, node, err, mayHaveRun)
}

// SessionUse implements [driver.Peers].
func (p *peers) SessionUse(ctx context.Context, node string, id driver.SessionID) (driver.SessionUse, error) {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return driver.SessionUse{}, err
	}
	r, err := snakepitv1.NewPeerClient(conn).GetSessionUse(ctx, &snakepitv1.PeerGetSessionUseRequest{Session: string(id)})
	return sessionUseFrom(r.GetUse()), peerError(ctx, node, err, hasNotRun)
}

// MoveSession implements [driver.Peers].
func (p *peers) MoveSession(ctx context.Context, node string, id driver.SessionID, to driver.Owner) error {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return err
	}
	r := &snakepitv1.PeerMoveSessionRequest{Session: string(id), Node: to.Node, Incarnation: to.Incarnation}
	_, err = snakepitv1.NewPeerClient(conn).MoveSession(ctx, r)
	return peerError(ctx, node, err, mayHaveRun)
}

// HandOver implements [driver.Peers].
func (p *peers) HandOver(ctx context.Context, node string, saved driver.SavedSession) error {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := snakepitv1.NewPeerClient(conn).HandOver(ctx)
	if err != nil {
		return peerError(ctx, node, err, hasNotRun)
	}
	next := &snakepitv1.PeerHandOverRequest{Saved: &snakepitv1.PeerSaved{Session: string(saved.ID), Epoch: saved.Epoch}}
	err = split(saved.Saved, func(part []byte, more bool) error {
		next.Payload, next.More = part, more
		err := s.Send(next)
		next = &snakepitv1.PeerHandOverRequest{}
		return err
	})
	if err == nil || errors.Is(err, io.EOF) {
		_, err = s.CloseAndRecv()
	}
	return peerError(ctx, node, err, mayHaveRun)
}

// The values for the parameter sent of peerError.
const (
	mayHaveRun = true
	hasNotRun  = false
)

// peerError is the error that another node returned, or the reason why it returned
// none. sent says that the request was sent, so that it may have run.
func peerError(ctx context.Context, node string, err error, sent bool) error {
	if err == nil {
		return nil
	}
	if said := remoteError(err); said != nil {
		return said
	}
	e := noAnswer(ctx, node, err)
	e.MayHaveRun = sent && e.Reason != errdefs.Unimplemented
	return e
}

// remoteError is the error that another node returned; nil: gRPC made the error itself.
func remoteError(err error) *errdefs.Error {
	st, ok := status.FromError(err)
	if !ok {
		return nil
	}
	for _, d := range st.Details() {
		if w, isOurs := d.(*snakepitv1.Error); isOurs {
			return errdefs.FromProto(w)
		}
	}
	return nil
}

// noAnswer says why a node returned nothing.
func noAnswer(ctx context.Context, node string, err error) *errdefs.Error {
	var own *errdefs.Error
	switch {
	case ctx.Err() != nil:
		return errdefs.Of(context.Cause(ctx))
	case status.Code(err) == codes.DeadlineExceeded: // the other node noticed the deadline before ctx's timer did
		return errdefs.New(errdefs.Deadline, "the deadline passed while node %s had the request", node)
	case errors.Is(err, io.EOF):
		return errdefs.New(errdefs.Protocol, "node %s ended a stream too soon", node)
	case errors.As(err, &own):
		return own
	case status.Code(err) == codes.Unimplemented:
		return errdefs.Wrap(errdefs.Unimplemented, err, "node %s is older than this one", node)
	}
	return errdefs.Wrap(errdefs.HostUnreachable, err, "node %s", node)
}
