package deploy

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	table = "deploy"
	key   = "state"

	// writeWait bounds the wait for a majority. It outlasts an election.
	writeWait = 10 * time.Second
)

// Registry is the part of a cluster.Node that deploys need.
type Registry interface {
	ID() string
	Records() replicated.RecordStore
	Members() []fsm.Member
	Consistent(ctx context.Context) error
	Dial(ctx context.Context, id string) (grpc.ClientConnInterface, error)
}

// record is a node's access to the shared state.
type record struct {
	Registry

	alone string // the name of a host that is no node of a cluster; empty: it's a node
}

// read returns a copy of the state from memory, with a node for each present member.
func (r record) read() (s bundle.Rollout, version uint64, err error) {
	s = bundle.Rollout{DeployState: &snakepitv1.DeployState{}}
	stored, _ := r.Records().Get(table, key) // without a record, nothing was ever deployed
	if err := proto.Unmarshal(stored.Value, s.DeployState); err != nil {
		return s, 0, errdefs.Wrap(errdefs.Internal, err, "read the record of deploys")
	}
	var nodes []*bundle.Node
	for _, m := range r.members() {
		n := s.Node(m.ID)
		if n == nil {
			n = &bundle.Node{Id: m.ID}
		}
		n.Name, n.Down = m.Name, !m.Serves()
		if m.Status != fsm.StatusLeft {
			nodes = append(nodes, n)
		}
	}
	s.Nodes = nodes
	return s, stored.Version, nil
}

func (r record) members() []fsm.Member {
	if r.alone != "" {
		return []fsm.Member{{ID: r.ID(), Name: r.alone, Status: fsm.StatusUp}}
	}
	return r.Members()
}

// update applies change to the state, and writes the result if it differs. If another node has written
// meanwhile, change runs again.
func (r record) update(ctx context.Context, change func(bundle.Rollout) error) error {
	for {
		s, version, err := r.read()
		if err != nil {
			return err
		}
		before := proto.Clone(s.DeployState)
		if err := change(s); err != nil || proto.Equal(before, s.DeployState) {
			return err
		}
		if err := r.write(ctx, s, version); errdefs.ReasonOf(err) != errdefs.Conflict {
			return err
		}
		if err := r.catchUp(ctx); err != nil {
			return err
		}
	}
}

func (r record) write(ctx context.Context, s bundle.Rollout, expected uint64) error {
	s.Trim()
	value, err := proto.Marshal(s.DeployState)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, writeWait)
	defer cancel()
	_, err = r.Records().Put(ctx, table, key, value, expected)
	return err
}

// catchUp waits until this node knows all earlier writes.
func (r record) catchUp(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, writeWait)
	defer cancel()
	err := r.Consistent(bounded)
	if err == nil || ctx.Err() != nil {
		return err
	}
	e := errdefs.New(errdefs.NoQuorum, "no majority of the nodes is reached")
	e.Hint = "`snakepit cluster status` says which nodes don't answer, and what to do"
	return e
}
