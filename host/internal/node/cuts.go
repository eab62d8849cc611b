package node

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/fsm"
	"github.com/snakepit-go/snakepit/host/members"
	"github.com/snakepit-go/snakepit/host/rpc"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// These times hold on a fast network.
const (
	cutPoll = 200 * time.Millisecond
	// cutAfter is for how long a node must renew its lease without answering this node. A node that has started
	// or stalled is connected again in less time.
	cutAfter = time.Second
	// leaderWait bounds a question to the leader.
	leaderWait = 500 * time.Millisecond
)

// cuts finds the nodes that this node can't reach although they keep renewing their leases. No failover will end
// the wait for such a node, so calls don't wait for it. A node that is dead, stalls or restarts renews nothing.
type cuts struct {
	view   rpc.ClusterView
	timing string
	log    hclog.Logger

	suspects chan string // the ids of nodes that a call hasn't reached
	watched  sync.Map    // the set of the ids for which watch runs
	found    sync.Map    // the id of each node that is cut off, to its label
}

func newCuts(view rpc.ClusterView, timing string, log hclog.Logger) *cuts {
	return &cuts{view: view, timing: timing, log: log, suspects: make(chan string, fsm.MaxNodes)}
}

// dial is the view's Dial, but fails at once with calls.ErrCutOff for a node that is cut off.
func (c *cuts) dial(ctx context.Context, id string) (grpc.ClientConnInterface, error) {
	if label, isCut := c.found.Load(id); isCut {
		e := errdefs.New(errdefs.HostUnreachable, "this node can't reach node %s, which is up", label)
		e.Hint = "try another node; `snakepit cluster status` shows which nodes can't reach each other"
		return nil, e.Because(calls.ErrCutOff)
	}
	conn, err := c.view.Dial(ctx, id)
	if errdefs.ReasonOf(err) == errdefs.HostUnreachable {
		select {
		case c.suspects <- id:
		default: // The call's next attempt names the node again.
		}
	}
	return conn, err
}

// run watches each suspect, until ctx ends.
func (c *cuts) run(ctx context.Context) {
	var watching sync.WaitGroup
	defer watching.Wait()
	for {
		select {
		case id := <-c.suspects:
			if _, isWatched := c.watched.LoadOrStore(id, struct{}{}); !isWatched {
				watching.Go(func() { c.watch(ctx, id) })
			}
		case <-ctx.Done():
			return
		}
	}
}

// watch returns when a node answers, or no longer renews its lease.
func (c *cuts) watch(ctx context.Context, id string) {
	defer c.watched.Delete(id)
	defer c.found.Delete(id)
	first, renews := c.askLeader(ctx, id)
	began := time.Now()
	for sleep.For(ctx, c.scaled(cutPoll)) && renews {
		asked := time.Since(began)
		now, renews := c.askLeader(ctx, id)
		if !renews || now.Incarnation != first.Incarnation {
			return
		}
		if _, err := c.view.Dial(ctx, id); err == nil {
			return
		}
		if renewedAfter := asked - *now.Renewed; renewedAfter < c.scaled(cutAfter) {
			continue
		}
		if _, wasFound := c.found.Swap(id, now.Label()); !wasFound {
			c.log.Warn("this node can't reach a node that is up, and sends the callers of its sessions to other nodes", "node", now.Label())
		}
	}
}

// askLeader returns a node as the leader sees it, and reports whether it serves and has renewed its lease lately.
func (c *cuts) askLeader(ctx context.Context, id string) (n members.Node, renews bool) {
	ctx, cancel := context.WithTimeout(ctx, c.scaled(leaderWait))
	defer cancel()
	seen := c.view.View()
	if own, _ := seen.Node(id); own.Status != string(cluster.StatusUp) && own.Status != string(cluster.StatusDraining) {
		return n, false
	}
	if seen.Leader != seen.Self {
		conn, err := c.view.Dial(ctx, seen.Leader)
		if err != nil {
			return n, false
		}
		answer, err := snakepitv1.NewClusterClient(conn).Status(ctx, &snakepitv1.ClusterStatusRequest{HereOnly: true})
		if err != nil {
			return n, false
		}
		seen = members.FromWire(answer)
	}
	n, _ = seen.Node(id)
	return n, n.Renewed != nil && *n.Renewed < c.scaled(cutAfter/2)
}

func (c *cuts) scaled(d time.Duration) time.Duration { return cluster.Patience(c.timing, d) }
