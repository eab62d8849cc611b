package node

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/members"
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
	// leaderWait bounds a question to the leader, or to a node that may relay.
	leaderWait = 500 * time.Millisecond
)

// cuts finds the nodes that this node can't reach although they keep renewing their leases. No failover will end
// the wait for such a node, so calls go through a third node, or fail at once. A node that is dead, stalls or restarts
// renews nothing.
type cuts struct {
	view   rpc.ClusterView
	timing string
	log    hclog.Logger

	suspects chan string // the ids of nodes that a call hasn't reached
	watched  sync.Map    // the set of the ids for which watch runs
	found    sync.Map    // the id of each node that is cut off, to its cut
}

// cut describes a node that is cut off.
type cut struct {
	label   string
	foundAt time.Time
	via     string // the id of a node that relays to it; empty: none does
}

func newCuts(view rpc.ClusterView, timing string, log hclog.Logger) *cuts {
	return &cuts{view: view, timing: timing, log: log, suspects: make(chan string, fsm.MaxNodes)}
}

// dial is the view's Dial, unless the node is cut off.
func (c *cuts) dial(ctx context.Context, id string) (grpc.ClientConnInterface, error) {
	if found, isCut := c.cutOf(id); isCut {
		return c.dialAround(ctx, id, found)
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

func (c *cuts) cutOf(id string) (_ cut, isCut bool) {
	value, _ := c.found.Load(id)
	found, isCut := value.(cut)
	return found, isCut
}

// dialAround fails with calls.ErrCutOff if no node relays, or if ctx asks about a request that was sent into the cut.
func (c *cuts) dialAround(ctx context.Context, id string, found cut) (grpc.ClientConnInterface, error) {
	if found.via != "" && !calls.WasSentBefore(ctx, found.foundAt) {
		conn, err := c.view.Dial(ctx, found.via)
		if err == nil {
			return relayConn{Via: conn, Target: id}, nil
		}
		if ctx.Err() != nil {
			return nil, err
		}
	}
	e := errdefs.New(errdefs.HostUnreachable, "this node can't reach node %s, which is up", found.label)
	e.Hint = "try another node; `snakepit cluster status` shows which nodes can't reach each other"
	return nil, e.Because(calls.ErrCutOff)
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
		c.noteCut(ctx, id, now.Label())
	}
}

// noteCut records that a node is cut off, and which node relays to it now.
func (c *cuts) noteCut(ctx context.Context, id, label string) {
	found, wasFound := c.cutOf(id)
	found.label, found.via = label, c.findRelay(ctx, id, found.via)
	if !wasFound {
		found.foundAt = time.Now()
		c.log.Warn("this node can't reach a node that is up; calls for it go through a third node if one can relay them, and else fail", "node", label)
	}
	c.found.Store(id, found)
}

// findRelay returns a node that relays to the node id; empty: none does. It asks the last relay first, and then the
// leader, which has heard from both ends.
func (c *cuts) findRelay(ctx context.Context, id, last string) string {
	seen := c.view.View()
	candidates := []string{last, seen.Leader}
	for _, n := range seen.Nodes {
		if n.Status == string(fsm.StatusUp) {
			candidates = append(candidates, n.ID)
		}
	}
	isRuledOut := map[string]bool{"": true, seen.Self: true, id: true}
	for _, via := range candidates {
		if !isRuledOut[via] && c.relays(ctx, via, id) {
			return via
		}
		isRuledOut[via] = true
	}
	return ""
}

func (c *cuts) relays(ctx context.Context, via, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, c.scaled(leaderWait))
	defer cancel()
	conn, err := c.view.Dial(ctx, via)
	return err == nil && relayConn{Via: conn, Target: id}.Probe(ctx) == nil
}

// askLeader returns a node as the leader sees it, and reports whether it serves and has renewed its lease lately.
func (c *cuts) askLeader(ctx context.Context, id string) (n members.Node, renews bool) {
	ctx, cancel := context.WithTimeout(ctx, c.scaled(leaderWait))
	defer cancel()
	seen := c.view.View()
	if own, _ := seen.Node(id); own.Status != string(fsm.StatusUp) && own.Status != string(fsm.StatusDraining) {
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
