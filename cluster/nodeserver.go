package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"github.com/snakepit-go/snakepit/cluster/internal/leader"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// maxMessage is the size of the largest message between nodes, in bytes. The outcomes of an
	// entry may be larger than the entry.
	maxMessage = 8 << 20
	// window is the size of gRPC's buffer between a stream and its reader, in bytes. Without a fixed
	// size gRPC estimates one, by a ping and its answer for nearly each request and each response.
	window = 1 << 20
)

// nodeServer answers other nodes.
type nodeServer struct {
	snakepitv1.UnimplementedNodeServer

	m *membership
}

func newServer(m *membership) *grpc.Server {
	s := grpc.NewServer(
		grpc.WaitForHandlers(true),
		grpc.StaticStreamWindowSize(window), grpc.StaticConnWindowSize(4*window),
		grpc.MaxRecvMsgSize(maxMessage),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 10 * time.Second, Timeout: 2 * time.Second}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
		grpc.ConnectionTimeout(5*time.Second),
		grpc.ChainUnaryInterceptor(withReasons, m.checkClusterID),
		grpc.Creds(m.n.cfg.Transport.Credentials), // none, if nil
	)
	snakepitv1.RegisterNodeServer(s, &nodeServer{m: m})
	if more := m.n.cfg.Transport.Services; more != nil {
		more(s)
	}
	return s
}

// withReasons lets errors cross the wire whole, with their reasons, since a node accepts trailers up
// to errdefs.MaxHeaderList. Further services may return gRPC statuses already.
func withReasons(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	response, err := next(ctx, request)
	if err != nil {
		return nil, errdefs.ToWholeStatus(errdefs.FromStatus(err))
	}
	return response, nil
}

// Introduce implements [snakepitv1.NodeServer].
func (s *nodeServer) Introduce(_ context.Context, r *snakepitv1.IntroduceRequest) (*snakepitv1.IntroduceResponse, error) {
	m := s.m
	own := m.cluster()
	clusterFits := own == "" || own == r.GetCluster()
	if clusterFits && m.mayMove(r.GetSelf().GetId()) {
		m.addresses.note(r.GetSelf().GetId(), r.GetSelf().GetAddress())
	}
	known := []*snakepitv1.NodeAddress{{Id: m.n.ID(), Address: m.n.cfg.Transport.address()}}
	return &snakepitv1.IntroduceResponse{Known: known}, nil
}

// mayMove reports whether a node's word is taken for its new address. While there is a leader, a node
// that was up may still be up where it was. The sender may run on a copy of that node's directory, and
// mustn't get Raft's messages in that node's place. The leader finds out when the sender joins.
func (m *membership) mayMove(id string) bool {
	leader, _ := m.observer.leader()
	row := m.n.machine.Member(id)
	return leader == "" || row == nil || !row.Serves()
}

// Join implements [snakepitv1.NodeServer].
func (s *nodeServer) Join(ctx context.Context, r *snakepitv1.JoinRequest) (response *snakepitv1.JoinResponse, err error) {
	if l := s.m.leading.Load(); l != nil {
		if err := s.m.n.timing.checkPeer(ctx, r.GetNode().GetId()); err != nil && !l.KnowsLeaseLengths() {
			return nil, err
		}
		return l.Admit(ctx, r)
	}
	if r.GetPassedOn() {
		return nil, errdefs.New(errdefs.NotLeader, "this node doesn't lead")
	}
	r.PassedOn = true
	err = s.m.askLeader(ctx, func(ctx context.Context, c snakepitv1.NodeClient) error {
		response, err = c.Join(passTimingOn(ctx), r)
		return err
	})
	return response, err
}

// Renew implements [snakepitv1.NodeServer].
func (s *nodeServer) Renew(ctx context.Context, r *snakepitv1.RenewRequest) (*snakepitv1.RenewResponse, error) {
	if s.m.n.Removed(r.GetId()) { // The leader may be a node that the sender has never heard of.
		return nil, fsm.NodeRemoved(r.GetId())
	}
	l, err := s.leading()
	if err != nil {
		return nil, err
	}
	granted, err := l.Renew(ctx, r)
	if err != nil {
		return nil, err
	}
	granted.Applied = s.m.n.machine.Index()
	return granted, nil
}

// Propose implements [snakepitv1.NodeServer].
func (s *nodeServer) Propose(_ context.Context, r *snakepitv1.ProposeRequest) (*snakepitv1.ProposeResponse, error) {
	isBehind := s.m.n.isReady() != nil // then this node may not have read the level of rules from its log yet
	err := s.m.n.checkEntry(r.GetEntry())
	if errdefs.ReasonOf(err) == errdefs.VersionMismatch && isBehind {
		return nil, proposeError(raft.ErrNotLeader) // the sender tries again
	}
	if err != nil {
		return nil, err
	}
	outcomes, index, err := s.m.n.applyHere(r.GetEntry())
	if err != nil {
		return nil, proposeError(err)
	}
	response := &snakepitv1.ProposeResponse{Index: index, Term: s.m.n.raft.CurrentTerm()}
	for _, o := range outcomes {
		response.Outcomes = append(response.Outcomes, fsm.OutcomeToWire(o))
	}
	return response, nil
}

// ReadIndex implements [snakepitv1.NodeServer].
func (s *nodeServer) ReadIndex(ctx context.Context, _ *snakepitv1.ReadIndexRequest) (*snakepitv1.ReadIndexResponse, error) {
	l, err := s.leading()
	if err != nil {
		return nil, err
	}
	index, err := l.ReadIndex(ctx)
	if err != nil {
		return nil, err
	}
	return &snakepitv1.ReadIndexResponse{Index: index, Term: s.m.n.raft.CurrentTerm()}, nil
}

// Remove implements [snakepitv1.NodeServer].
func (s *nodeServer) Remove(ctx context.Context, r *snakepitv1.RemoveRequest) (*snakepitv1.RemoveResponse, error) {
	if l := s.m.leading.Load(); l != nil {
		return &snakepitv1.RemoveResponse{}, l.Remove(ctx, r.GetId())
	}
	if r.GetPassedOn() {
		return nil, errdefs.New(errdefs.NotLeader, "this node doesn't lead")
	}
	return &snakepitv1.RemoveResponse{}, s.m.removeAtLeader(ctx, r.GetId())
}

// Transfer implements [snakepitv1.NodeServer].
func (s *nodeServer) Transfer(ctx context.Context, r *snakepitv1.TransferRequest) (*snakepitv1.TransferResponse, error) {
	if l := s.m.leading.Load(); l != nil {
		return &snakepitv1.TransferResponse{}, l.HandOver(r.GetId())
	}
	if r.GetPassedOn() {
		return nil, errdefs.New(errdefs.NotLeader, "this node doesn't lead")
	}
	return &snakepitv1.TransferResponse{}, s.m.transferAtLeader(ctx, r.GetId())
}

func (s *nodeServer) leading() (*leader.Leader, error) {
	if l := s.m.leading.Load(); l != nil {
		return l, nil
	}
	return nil, errdefs.New(errdefs.NotLeader, "this node doesn't lead")
}

// proposeError tells the node that sent an entry whether the entry may be in the log.
func proposeError(err error) error {
	switch {
	case isNotAccepted(err):
		return errdefs.Wrap(errdefs.NotLeader, err, "this node doesn't lead")
	case isOneOf(err, raft.ErrLeadershipLost, raft.ErrRaftShutdown, raft.ErrAbortedByRestore):
		return errdefs.Wrap(errdefs.OutcomeUnknown, err, "the entry may be in the log")
	}
	return err
}
