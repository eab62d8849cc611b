package activity

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// answerTimeout is how long a list waits for a node.
const answerTimeout = 1500 * time.Millisecond

// Survey asks all nodes of a cluster, or a host by itself.
type Survey struct {
	Own     *Server
	Name    string          // of a host by itself
	Cluster rpc.ClusterView // nil: the host is by itself
	Audit   func(ctx context.Context, action string, t rpc.Target, err error)
}

type node struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	IsSelf bool   `json:"self"`
}

// absence says why a list lacks the part of a node.
type absence struct {
	Node string `json:"node"`
	Why  string `json:"why"`
}

func (s Survey) nodes() (all []node) {
	if s.Cluster == nil {
		return []node{{ID: s.Name, Name: s.Name, IsSelf: true}}
	}
	c := s.Cluster.View()
	for _, n := range c.Nodes {
		if n.Member || n.ID == c.Self {
			all = append(all, node{ID: n.ID, Name: cmp.Or(n.Name, n.Address), IsSelf: n.ID == c.Self})
		}
	}
	return all
}

// readAll asks all nodes at once, and joins their lists.
func (s Survey) readAll(ctx context.Context, req *snakepitv1.ActivityReadRequest) (*snakepitv1.ActivityReadResponse, []absence) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	nodes := s.nodes()
	answers, failures := make([]*snakepitv1.ActivityReadResponse, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		asking.Go(func() { answers[i], failures[i] = s.read(ctx, n, req) })
	}
	asking.Wait()
	all, missing := &snakepitv1.ActivityReadResponse{Calls: &snakepitv1.FindCallsResponse{}}, []absence{}
	for i, n := range nodes {
		if failures[i] != nil {
			missing = append(missing, absence{n.Name, whyMissing(failures[i])})
			continue
		}
		join(all, answers[i], n)
	}
	return all, missing
}

func whyMissing(err error) string {
	if errdefs.ReasonOf(errdefs.FromStatus(err)) == errdefs.Unimplemented {
		return "runs an older version"
	}
	return "doesn't answer"
}

func (s Survey) read(ctx context.Context, n node, req *snakepitv1.ActivityReadRequest) (*snakepitv1.ActivityReadResponse, error) {
	if n.IsSelf {
		return s.Own.Read(ctx, req)
	}
	conn, err := s.Cluster.Dial(ctx, n.ID)
	if err != nil {
		return nil, err
	}
	return snakepitv1.NewActivityClient(conn).Read(ctx, req)
}

func join(all, part *snakepitv1.ActivityReadResponse, from node) {
	for _, w := range part.GetWorkers() {
		w.Node = from.ID // Commands need the id, since two nodes can have one name.
		all.Workers = append(all.Workers, w)
	}
	for _, e := range part.GetEntries() {
		e.Node = from.Name
		all.Entries = append(all.Entries, e)
	}
	all.Tools = append(all.Tools, part.GetTools()...)
	joinCalls(all.GetCalls(), part.GetCalls(), from)
}

// command runs a command on the node with the id.
func (s Survey) command(ctx context.Context, id string, req *snakepitv1.ActivityCommandRequest) ([]*snakepitv1.Stack, error) {
	nodes := s.nodes()
	i := slices.IndexFunc(nodes, func(n node) bool { return n.ID == id })
	if i < 0 {
		return nil, errdefs.New(errdefs.WorkerNotFound, "no node has the id %q; GET /v1/nodes lists the ids", id)
	}
	if nodes[i].IsSelf {
		return s.Own.run(ctx, req)
	}
	conn, err := s.Cluster.Dial(ctx, id)
	if err != nil {
		return nil, err
	}
	resp, err := snakepitv1.NewActivityClient(conn).Command(ctx, req)
	return resp.GetStacks(), errdefs.FromStatus(err)
}
