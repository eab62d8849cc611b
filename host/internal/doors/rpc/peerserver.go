package rpc

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/mux"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// PeerServer answers the other nodes of a cluster. It's registered before there is an
// engine. Until Bind, every request fails with host_unreachable, so that the caller
// tries again.
type PeerServer struct {
	snakepitv1.UnimplementedPeerServer

	log     hclog.Logger
	engine  atomic.Pointer[host.Peer]
	readers sync.WaitGroup // goroutines that read streams beside the handlers
}

// NewPeerServer returns a server without an engine. It starts no goroutine.
func NewPeerServer(log hclog.Logger) *PeerServer {
	if log == nil {
		log = hclog.NewNullLogger()
	}
	return &PeerServer{log: log}
}

// Register adds the service to a node's gRPC server.
func (s *PeerServer) Register(r grpc.ServiceRegistrar) {
	snakepitv1.RegisterPeerServer(r, s)
	snakepitv1.RegisterMuxServer(r, muxServer{Server: &mux.Server{Run: s.runMuxed, Go: s.readers.Go}})
	snakepitv1.RegisterResultsServer(r, resultsServer{peers: s})
}

// Bind sets the engine that answers from now on.
func (s *PeerServer) Bind(engine *host.Peer) { s.engine.Store(engine) }

// Wait returns once the last goroutine has ended. The gRPC server must have stopped
// before.
func (s *PeerServer) Wait() { s.readers.Wait() }

// boundEngine returns the engine, or an error before Bind.
func (s *PeerServer) boundEngine() (*host.Peer, error) {
	if e := s.engine.Load(); e != nil {
		return e, nil
	}
	e := errdefs.New(errdefs.HostUnreachable, "the node is starting")
	e.Hint = "try another node, or this one in a moment"
	return nil, e
}

// Open implements [snakepitv1.PeerServer].
func (s *PeerServer) Open(ss peerStream) (err error) {
	defer func() { err = peerOutcome(s.log, "Peer.Open", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return err
	}
	first, err := ss.Recv()
	if err != nil {
		return err
	}
	if first.GetCall() == nil {
		return errdefs.New(errdefs.Protocol, "the first message must open a call")
	}
	payload, err := join(first, ss.Recv)
	if err != nil {
		return err
	}
	f := forwardedOf(first.GetCall(), payload)
	ctx := ss.Context()
	if first.GetCall().GetAnnouncesCancel() && !f.Input {
		ctx = s.watchForwarder(ss)
	}
	call, err := engine.Open(ctx, f)
	if err != nil {
		return err
	}
	defer call.Close()
	if err := ss.Send(&snakepitv1.PeerOpenResponse{Kind: &snakepitv1.PeerOpenResponse_Opened{Opened: peerPlaceOf(call.Place())}}); err != nil {
		return err
	}
	return s.relay(ss, call, f.Input)
}

type peerStream = grpc.BidiStreamingServer[snakepitv1.PeerOpenRequest, snakepitv1.PeerOpenResponse]

// relay passes messages both ways until the call ends. A message is taken from the tool
// only when the one before has been handed to gRPC, whose window is bounded.
func (s *PeerServer) relay(ss peerStream, call *host.Call, input bool) error {
	var inputErr inputFailure
	if input {
		s.readers.Go(func() { relayPeerInput(ss, call, &inputErr) })
	}
	err := calls.ReadEach(ss.Context(), call, func(m driver.Message) error { return sendToPeer(ss, m) })
	return inputErr.replace(err)
}

func sendToPeer(ss peerStream, m driver.Message) error {
	next := &snakepitv1.PeerOpenResponse{}
	switch {
	case m.Progress != nil:
		next.Kind = &snakepitv1.PeerOpenResponse_Progress{Progress: progressToWire(m.Progress)}
		return ss.Send(next)
	case m.Last:
		next.Kind = &snakepitv1.PeerOpenResponse_Result{Result: &snakepitv1.PeerResult{}}
	default:
		next.Kind = &snakepitv1.PeerOpenResponse_Chunk{Chunk: &snakepitv1.PeerChunk{}}
	}
	return split(m.Payload, func(part []byte, more bool) error {
		next.Payload, next.More = part, more
		err := ss.Send(next)
		next = &snakepitv1.PeerOpenResponse{}
		return err
	})
}

// relayPeerInput passes the other node's chunks to the tool.
func relayPeerInput(ss peerStream, call *host.Call, failure *inputFailure) {
	for {
		var chunk []byte
		first, err := ss.Recv()
		if errors.Is(err, io.EOF) {
			_ = call.CloseSend() // fails only when the call has ended
			return
		}
		if err == nil {
			chunk, err = join(first, ss.Recv)
		}
		if err != nil { // the other node is gone, or its chunk is too large
			if ss.Context().Err() == nil {
				failure.set(err)
			}
			call.Close()
			return
		}
		if call.Send(ss.Context(), chunk) != nil {
			return // the call has ended; Recv tells why
		}
	}
}

// ServeTool implements [snakepitv1.PeerServer].
func (s *PeerServer) ServeTool(ss grpc.BidiStreamingServer[snakepitv1.PeerServeToolRequest, snakepitv1.PeerServeToolResponse]) (err error) {
	defer func() { err = peerOutcome(s.log, "Peer.ServeTool", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return err
	}
	first, payload, err := recvWhole(ss.Recv)
	if err != nil {
		return err
	}
	w := first.GetInvocation()
	ctx := host.WithCallers(host.WithAncestors(ss.Context(), sessionIDs(w.GetAncestors())), callersFrom(w.GetCallers()))
	result, err := engine.ServeTool(identity.WithReplica(ctx, w.GetReplica()), invocationFrom(w, payload))
	if err != nil {
		return err
	}
	return split(result, func(part []byte, more bool) error {
		return ss.Send(&snakepitv1.PeerServeToolResponse{Payload: part, More: more})
	})
}

// CloseSession implements [snakepitv1.PeerServer].
func (s *PeerServer) CloseSession(ctx context.Context, req *snakepitv1.PeerCloseSessionRequest) (_ *snakepitv1.PeerCloseSessionResponse, err error) {
	defer func() { err = peerOutcome(s.log, "Peer.CloseSession", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return nil, err
	}
	end := engine.CloseSession
	if req.GetTerminate() {
		end = engine.TerminateSession
	}
	if err := end(ctx, driver.SessionID(req.GetSession())); err != nil {
		return nil, err
	}
	return &snakepitv1.PeerCloseSessionResponse{}, nil
}

// GetSessionUse implements [snakepitv1.PeerServer].
func (s *PeerServer) GetSessionUse(ctx context.Context, req *snakepitv1.PeerGetSessionUseRequest) (_ *snakepitv1.PeerGetSessionUseResponse, err error) {
	defer func() { err = peerOutcome(s.log, "Peer.GetSessionUse", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return nil, err
	}
	use, err := engine.SessionUse(ctx, driver.SessionID(req.GetSession()))
	if err != nil {
		return nil, err
	}
	return &snakepitv1.PeerGetSessionUseResponse{Use: sessionUseOf(use)}, nil
}

// HandOver implements [snakepitv1.PeerServer].
func (s *PeerServer) HandOver(ss grpc.ClientStreamingServer[snakepitv1.PeerHandOverRequest, snakepitv1.PeerHandOverResponse]) (err error) {
	defer func() { err = peerOutcome(s.log, "Peer.HandOver", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return err
	}
	first, payload, err := recvWhole(ss.Recv)
	if err != nil {
		return err
	}
	saved := driver.SavedSession{ID: driver.SessionID(first.GetSaved().GetSession()), Epoch: first.GetSaved().GetEpoch(), Saved: payload}
	if err := engine.TakeSaved(saved); err != nil {
		return err
	}
	return ss.SendAndClose(&snakepitv1.PeerHandOverResponse{})
}

// MoveSession implements [snakepitv1.PeerServer].
func (s *PeerServer) MoveSession(ctx context.Context, req *snakepitv1.PeerMoveSessionRequest) (_ *snakepitv1.PeerMoveSessionResponse, err error) {
	defer func() { err = peerOutcome(s.log, "Peer.MoveSession", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return nil, err
	}
	ctx, cancel := beforeDeadline(ctx)
	defer cancel()
	to := driver.Owner{Node: req.GetNode(), Incarnation: req.GetIncarnation()}
	if err := engine.HandOverSession(sessions.ByHand(ctx), driver.SessionID(req.GetSession()), to); err != nil {
		return nil, err
	}
	return &snakepitv1.PeerMoveSessionResponse{}, nil
}

// Room implements [snakepitv1.PeerServer].
func (s *PeerServer) Room(_ context.Context, req *snakepitv1.PeerRoomRequest) (_ *snakepitv1.PeerRoomResponse, err error) {
	defer func() { err = peerOutcome(s.log, "Peer.Room", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return nil, err
	}
	isExpected := engine.ExpectSession(driver.SessionID(req.GetArriving())) == nil
	return &snakepitv1.PeerRoomResponse{Pools: engine.Room(), Expected: isExpected}, nil
}

// peerOutcome is outcome as a gRPC status. Other nodes take whole errors.
func peerOutcome(log hclog.Logger, method string, panicked any, err error) error {
	return errdefs.ToWholeStatus(outcome(log, method, panicked, err))
}
