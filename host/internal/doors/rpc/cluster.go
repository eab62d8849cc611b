package rpc

import (
	"context"
	"io"
	"slices"
	"sync/atomic"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Cluster is what a server needs to answer for a node. View and Admin are nil for a
// host that isn't a node.
type Cluster struct {
	View   ClusterView
	Admin  ClusterAdmin
	Backup ClusterBackup // nil: the registry is in memory. A host that isn't a node may have a Backup too
}

// A ClusterView shows the cluster as one node sees it.
type ClusterView interface {
	// View returns what the node knows. It doesn't ask other nodes, and judges nothing.
	View() members.Cluster
	// Dial returns the connection to another node. It stays open, and the caller
	// doesn't close it.
	Dial(ctx context.Context, node string) (grpc.ClientConnInterface, error)
}

// A ClusterHistory is a [ClusterView] that remembers what has happened to the cluster.
type ClusterHistory interface {
	// Events lists the events, oldest first.
	Events() []members.Event
}

// A ClusterAdmin changes the cluster's membership. Each method blocks until the change
// is made.
type ClusterAdmin interface {
	// NewToken makes a token that lets uses nodes join. label is for people.
	NewToken(ctx context.Context, uses int, label string) (token string, err error)
	// Leave moves this node's sessions away and ends its membership. It calls step
	// after each step. The host ends by itself afterwards. If no other node has room
	// for a session, Leave fails with conflict and the node stays. With force it leaves
	// all the same.
	Leave(ctx context.Context, force bool, step func(LeaveStep)) error
	// Remove ends another node's membership.
	Remove(ctx context.Context, node string) error
	// Forget removes the record of a node that isn't a member any more.
	Forget(ctx context.Context, node string) error
	// Transfer makes another node the leader; with an empty id any node that can lead.
	Transfer(ctx context.Context, node string) error
	// DrainNode begins the drain of a node, and UndoDrain undoes it. Each returns once the cluster has recorded that.
	DrainNode(ctx context.Context, id string) error
	UndoDrain(ctx context.Context, id string) error
}

// A ClusterBackup writes a backup, and says what that has of the sessions' memory.
type ClusterBackup interface {
	Backup(ctx context.Context, w io.Writer, asked MemoryChoice) (*snakepitv1.ClusterBackupMemory, error)
}

// MemoryChoice is what a request for a backup says of the sessions' memory. If it says nothing, the knob backup_memory decides.
type MemoryChoice interface {
	GetMemory() bool
	GetWithoutMemory() bool
}

// LeaveStep is the progress of a node that leaves.
type LeaveStep struct {
	Step     string // one of the constants below
	Sessions uint64 // how many sessions the node still owns
}

// The steps in their order.
const (
	LeaveDraining = "draining"
	LeaveMoving   = "moving"
	LeaveLeaving  = "leaving"
	LeaveLeft     = "left"
)

// clusterServer serves snakepit.v1.Cluster to clients.
type clusterServer struct {
	snakepitv1.UnimplementedClusterServer

	engine    *host.Host
	cluster   Cluster
	restoring atomic.Bool
}

// RegisterClusterView serves a node's view of the cluster to other nodes, over their
// own connections. They can't change anything by it.
func RegisterClusterView(r grpc.ServiceRegistrar, view ClusterView) {
	snakepitv1.RegisterClusterServer(r, &clusterViewServer{view: view})
}

// clusterViewServer serves the part of snakepit.v1.Cluster that nodes use.
type clusterViewServer struct {
	snakepitv1.UnimplementedClusterServer

	view ClusterView
}

// Status implements snakepitv1.ClusterServer.
func (o *clusterViewServer) Status(ctx context.Context, _ *snakepitv1.ClusterStatusRequest) (*snakepitv1.ClusterStatusResponse, error) {
	c := o.view.View()
	c.Warnings = append(c.Warnings, unreached(ctx, o.view, c)...)
	return members.ToWire(c), nil
}

// Status implements snakepitv1.ClusterServer.
func (m *clusterServer) Status(ctx context.Context, r *snakepitv1.ClusterStatusRequest) (*snakepitv1.ClusterStatusResponse, error) {
	switch {
	case m.cluster.View == nil:
		return nil, errNoNode()
	case r.GetHereOnly():
		c := m.cluster.View.View()
		c.Warnings = slices.DeleteFunc(c.Warnings, func(w members.Warning) bool { return w.Hint == "" }) // facts for other nodes
		return members.ToWire(c), nil
	}
	return members.ToWire(survey(ctx, m.cluster.View)), nil
}

// Events implements snakepitv1.ClusterServer.
func (m *clusterServer) Events(context.Context, *snakepitv1.ClusterEventsRequest) (*snakepitv1.ClusterEventsResponse, error) {
	history, ok := m.cluster.View.(ClusterHistory)
	if !ok {
		return nil, errNoNode()
	}
	r := &snakepitv1.ClusterEventsResponse{}
	for _, e := range history.Events() {
		r.Events = append(r.Events, members.EventToWire(e))
	}
	return r, nil
}

// NewToken implements snakepitv1.ClusterServer.
func (m *clusterServer) NewToken(ctx context.Context, r *snakepitv1.ClusterNewTokenRequest) (*snakepitv1.ClusterNewTokenResponse, error) {
	if m.cluster.Admin == nil {
		return nil, errNoNode()
	}
	token, err := m.cluster.Admin.NewToken(ctx, int(max(r.GetUses(), 1)), r.GetLabel())
	if err != nil {
		return nil, err
	}
	return &snakepitv1.ClusterNewTokenResponse{Token: token}, nil
}

// Leave implements snakepitv1.ClusterServer. It goes on when the client is gone: a node
// that has drained and stays would be of no use.
func (m *clusterServer) Leave(r *snakepitv1.ClusterLeaveRequest, stream grpc.ServerStreamingServer[snakepitv1.ClusterLeaveResponse]) error {
	if m.cluster.Admin == nil {
		return errNoNode()
	}
	return m.cluster.Admin.Leave(context.WithoutCancel(stream.Context()), r.GetForce(), func(s LeaveStep) {
		_ = stream.Send(&snakepitv1.ClusterLeaveResponse{Step: s.Step, Sessions: s.Sessions}) // fails only when the client is gone
	})
}

// Remove implements snakepitv1.ClusterServer.
func (m *clusterServer) Remove(ctx context.Context, r *snakepitv1.ClusterRemoveRequest) (*snakepitv1.ClusterRemoveResponse, error) {
	return &snakepitv1.ClusterRemoveResponse{}, m.withAdmin(r.GetNode(), func(a ClusterAdmin) error { return a.Remove(ctx, r.GetNode()) })
}

// Forget implements snakepitv1.ClusterServer.
func (m *clusterServer) Forget(ctx context.Context, r *snakepitv1.ClusterForgetRequest) (*snakepitv1.ClusterForgetResponse, error) {
	return &snakepitv1.ClusterForgetResponse{}, m.withAdmin(r.GetNode(), func(a ClusterAdmin) error { return a.Forget(ctx, r.GetNode()) })
}

// Drain implements snakepitv1.ClusterServer.
func (m *clusterServer) Drain(ctx context.Context, r *snakepitv1.ClusterDrainRequest) (*snakepitv1.ClusterDrainResponse, error) {
	return &snakepitv1.ClusterDrainResponse{}, m.withAdmin(r.GetNode(), func(a ClusterAdmin) error {
		if r.GetUndo() {
			return a.UndoDrain(ctx, r.GetNode())
		}
		return a.DrainNode(ctx, r.GetNode())
	})
}

// withAdmin runs do, which changes the named node.
func (m *clusterServer) withAdmin(node string, do func(ClusterAdmin) error) error {
	switch {
	case m.cluster.Admin == nil:
		return errNoNode()
	case node == "":
		return errdefs.New(errdefs.InvalidArguments, "no node is named")
	}
	return do(m.cluster.Admin)
}

// Transfer implements snakepitv1.ClusterServer.
func (m *clusterServer) Transfer(ctx context.Context, r *snakepitv1.ClusterTransferRequest) (*snakepitv1.ClusterTransferResponse, error) {
	if m.cluster.Admin == nil {
		return nil, errNoNode()
	}
	return &snakepitv1.ClusterTransferResponse{}, m.cluster.Admin.Transfer(ctx, r.GetNode())
}

// Backup implements snakepitv1.ClusterServer.
func (m *clusterServer) Backup(request *snakepitv1.ClusterBackupRequest, stream grpc.ServerStreamingServer[snakepitv1.ClusterBackupResponse]) error {
	if m.cluster.Backup == nil {
		return errNothingToBackUp()
	}
	memory, err := m.cluster.Backup.Backup(stream.Context(), backupWriter{stream}, request)
	if err != nil || (memory.GetIncluded()+memory.GetLacking() == 0 && !memory.GetLacksJobs()) {
		return err
	}
	return stream.Send(&snakepitv1.ClusterBackupResponse{Memory: memory})
}

func errNothingToBackUp() error {
	e := errdefs.New(errdefs.Conflict, "this host keeps its sessions in memory: there is nothing to back up")
	e.Hint = "start it with a data directory: --data-dir DIR"
	return e
}

// backupWriter sends what is written to it, in messages of at most maxBackupPart.
type backupWriter struct {
	to grpc.ServerStreamingServer[snakepitv1.ClusterBackupResponse]
}

const maxBackupPart = 256 << 10

// Write implements io.Writer.
func (p backupWriter) Write(b []byte) (int, error) {
	for n := 0; n < len(b); {
		end := min(n+maxBackupPart, len(b))
		if err := p.to.Send(&snakepitv1.ClusterBackupResponse{Data: b[n:end]}); err != nil {
			return n, err
		}
		n = end
	}
	return len(b), nil
}

// errNoNode is the error of a host that isn't a node of a cluster.
func errNoNode() error {
	e := errdefs.New(errdefs.Conflict, "this host isn't a node of a cluster")
	e.Hint = "start it with `snakepit serve --cluster-listen HOST:PORT`: `snakepit manual cluster` says how"
	return e
}
