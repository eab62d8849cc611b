package rpc

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// surveyTimeout is how long a node may take to say how it is. The cluster can't use a
// slower node.
const surveyTimeout = time.Second

// survey asks all members at once how they are, and judges the cluster by the answers.
func survey(ctx context.Context, view ClusterView) members.Cluster {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	c := view.View()
	answers := map[string]*members.Cluster{}
	var mu sync.Mutex // guards answers
	var asking sync.WaitGroup
	for _, n := range c.Nodes {
		if !n.Member || n.ID == c.Self {
			continue
		}
		asking.Go(func() {
			if a := askNode(ctx, view, n.ID); a != nil {
				mu.Lock()
				defer mu.Unlock()
				answers[n.ID] = a
			}
		})
	}
	asking.Wait()
	c.Hear(answers)
	c.Judge()
	return c
}

// askNode asks one node. It returns nil if the node doesn't answer.
func askNode(ctx context.Context, view ClusterView, node string) *members.Cluster {
	conn, err := view.Dial(ctx, node)
	if err != nil {
		return nil
	}
	w, err := snakepitv1.NewClusterClient(conn).Status(ctx, &snakepitv1.ClusterStatusRequest{HereOnly: true})
	if err != nil {
		return nil
	}
	c := members.FromWire(w)
	return &c
}

// unreached has a warning for each member that this node can't reach. It takes at most half of the time
// that the asking node waits.
func unreached(ctx context.Context, view ClusterView, c members.Cluster) []members.Warning {
	wait := surveyTimeout
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline))
	}
	ctx, cancel := context.WithTimeout(ctx, wait/2)
	defer cancel()
	failures := make([]error, len(c.Nodes))
	var dialling sync.WaitGroup
	for i, n := range c.Nodes {
		if n.Member && n.ID != c.Self {
			dialling.Go(func() { _, failures[i] = view.Dial(ctx, n.ID) })
		}
	}
	dialling.Wait()
	var all []members.Warning
	for i, err := range failures {
		if errdefs.ReasonOf(err) == errdefs.HostUnreachable {
			all = append(all, members.Warning{Kind: members.Unreachable, Node: c.Nodes[i].ID, Text: err.Error()})
		}
	}
	return all
}
