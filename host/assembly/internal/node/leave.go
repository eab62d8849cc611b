package node

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// quorumCheckWait bounds the check that a majority answers.
	quorumCheckWait = 3 * time.Second
	// leaveWait bounds the end of a membership.
	leaveWait = 30 * time.Second
)

// HandOverSessions moves this node's sessions to other nodes, for at most
// shutdown_timeout. Sessions that no node has room for move once this node's lease has
// been given back.
func (n *Node) HandOverSessions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Knobs.ShutdownTimeout)
	defer cancel()
	n.registry().SetDraining(true)
	moved, left, err := n.engine.Peer().HandOverAll(ctx)
	switch {
	case ctx.Err() != nil && left > 0:
		n.cfg.Logger.Warn("shutdown_timeout is over before all sessions were handed over; the rest are saved, and move when this node has stopped", "moved", moved, "left", left)
	case err != nil && left > 0:
		n.cfg.Logger.Warn("not every session could be handed over", "moved", moved, "left", left, "error", err)
	default:
		n.cfg.Logger.Info("sessions were handed over", "moved", moved, "left", left)
	}
}

// Leaving reports whether the node has left its cluster, or is leaving it.
func (n *Node) Leaving() bool { return n.leaving.Load() }

// PrepareLeave checks that the node can leave its cluster, and makes EndMembership end its
// membership. It fails with conflict for the last member, with no_quorum while no majority
// answers, and with the error of Config.Evacuate.
func (n *Node) PrepareLeave(ctx context.Context) error {
	if len(n.registry().Addresses()) < 2 {
		return errdefs.New(errdefs.Conflict, "the last member of a cluster can't leave it")
	}
	if err := n.checkMajority(ctx); err != nil {
		return err
	}
	if err := n.cfg.Evacuate(ctx); err != nil {
		return err
	}
	n.leaving.Store(true)
	return nil
}

// checkMajority fails with no_quorum when no majority answers. The membership couldn't
// be ended then, and the host would stop for nothing.
func (n *Node) checkMajority(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, quorumCheckWait)
	defer cancel()
	err := n.registry().Consistent(ctx)
	if err == nil {
		return nil
	}
	e := errdefs.Wrap(errdefs.NoQuorum, err, "no majority hears that this node leaves; it's a member, and goes on")
	e.Hint = "`snakepit cluster status` says which nodes don't answer, and what to do"
	return e
}

// EndMembership ends the membership if the node leaves its cluster. The engine has
// ended by then.
func (n *Node) EndMembership(ctx context.Context) error {
	if !n.leaving.Load() {
		return nil
	}
	err := n.leaveCluster(ctx)
	n.left <- err // never blocks: capacity 1, sent once
	if err != nil && errors.Is(err, errdefs.ErrFenced) {
		return nil // another node has removed this one meanwhile
	}
	return err
}

// leaveCluster evacuates once more, because the engine has taken last checkpoints while it ended.
func (n *Node) leaveCluster(ctx context.Context) error {
	if err := n.cfg.Evacuate(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, leaveWait)
	defer cancel()
	return n.registry().Leave(ctx)
}
