package node

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// leaveInterval is the time between two progress reports of a node that leaves.
const leaveInterval = 500 * time.Millisecond

// roomWait is how long a node that leaves waits until other nodes have room.
const roomWait = 3 * time.Second

// admin changes the cluster's membership for the API.
type admin struct{ n *Node }

var _ rpc.ClusterAdmin = admin{}

// NewToken implements rpc.ClusterAdmin. The registry stores only the hash of the
// secret.
func (a admin) NewToken(ctx context.Context, uses int, label string) (string, error) {
	t := a.n.link.NewToken()
	if err := a.n.registry().AddToken(ctx, cluster.Token{Hash: t.SecretHash(), Label: label, Uses: uses}); err != nil {
		return "", err
	}
	return t.String(), nil
}

// Remove implements rpc.ClusterAdmin.
func (a admin) Remove(ctx context.Context, node string) error {
	return a.n.registry().Remove(ctx, node)
}

// Forget implements rpc.ClusterAdmin.
func (a admin) Forget(ctx context.Context, node string) error {
	return a.n.registry().Forget(ctx, node)
}

// Transfer implements rpc.ClusterAdmin.
func (a admin) Transfer(ctx context.Context, node string) error {
	return a.n.registry().Transfer(ctx, node)
}

// Leave implements rpc.ClusterAdmin. The host ends as by Shutdown once its sessions
// have moved, and answers until it has sent the last step. The membership ends after
// the engine, so that the registry has no process of this node left.
func (a admin) Leave(ctx context.Context, force bool, step func(rpc.LeaveStep)) error {
	n := a.n
	if len(n.registry().Overview().Members) < 2 {
		return errdefs.New(errdefs.Conflict, "the last member of a cluster can't leave it")
	}
	if n.cfg.Upgrading() {
		return errdefs.New(errdefs.Conflict, "another process is about to take this node over: ask that one")
	}
	if err := n.checkMajority(ctx); err != nil {
		return err
	}
	if !n.leaving.CompareAndSwap(false, true) {
		return errdefs.New(errdefs.Conflict, "this node is leaving already")
	}
	n.registry().SetDraining(true)
	step(rpc.LeaveStep{Step: rpc.LeaveDraining, Sessions: a.owned()})
	if err := a.vacate(ctx, force, step); err != nil {
		n.registry().SetDraining(false)
		n.leaving.Store(false)
		return err
	}
	step(rpc.LeaveStep{Step: rpc.LeaveLeaving, Sessions: a.owned()})
	n.cfg.StopHost()
	if err := <-n.left; err != nil {
		return err
	}
	step(rpc.LeaveStep{Step: rpc.LeaveLeft})
	return nil
}

// vacate gives other nodes the sessions, and the last copies of their memory. force lets sessions stay
// behind, and never gives up their memory.
func (a admin) vacate(ctx context.Context, force bool, step func(rpc.LeaveStep)) error {
	left, err := a.moveSessions(sessions.ByHand(ctx), step)
	if left > 0 && !force {
		return errNoRoom(left, err)
	}
	return a.n.cfg.Evacuate(ctx)
}

// moveSessions moves all sessions away, and reports meanwhile how many are left.
func (a admin) moveSessions(ctx context.Context, step func(rpc.LeaveStep)) (left int, err error) {
	over := make(chan struct{})
	var moving sync.WaitGroup
	moving.Go(func() {
		defer close(over)
		left, err = a.moveWithRetry(ctx)
	})
	defer moving.Wait()
	every := time.NewTicker(leaveInterval)
	defer every.Stop()
	for {
		step(rpc.LeaveStep{Step: rpc.LeaveMoving, Sessions: a.owned()})
		select {
		case <-over:
			return left, err
		case <-every.C:
		}
	}
}

// moveWithRetry tries for up to roomWait: a new leader doesn't know yet which nodes
// have room.
func (a admin) moveWithRetry(ctx context.Context) (left int, err error) {
	end := time.Now().Add(roomWait)
	for {
		_, left, err = a.n.engine.Peer().HandOverAll(ctx)
		if left == 0 || time.Now().After(end) {
			return left, err
		}
		select {
		case <-time.After(leaveInterval / 2):
		case <-ctx.Done():
			return left, err
		}
	}
}

// owned is the number of sessions that this node owns.
func (a admin) owned() uint64 {
	o := a.n.registry().Overview()
	for _, m := range o.Members {
		if m.ID == o.ID {
			return m.Sessions
		}
	}
	return 0
}

// errNoRoom is the error of a node that can't leave because left sessions can't move.
func errNoRoom(left int, cause error) error {
	e := errdefs.New(errdefs.Conflict, "no other node has room for %d of its sessions", left)
	if cause != nil {
		e = errdefs.Wrap(errdefs.Conflict, cause, "%d of its sessions can't be moved", left)
	}
	e.Hint = "add workers or nodes, or end those sessions; --force leaves without moving them: they wait for room, with only their replicated state and their last checkpoint"
	return e
}
