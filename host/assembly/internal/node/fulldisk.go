package node

import "context"

// onDisk is called by the registry when its disk is full, and when it isn't any more.
func (n *Node) onDisk(error) {
	select {
	case n.diskChanged <- struct{}{}:
	default:
	}
}

// FollowDisk lets other nodes lead and serve this node's sessions while its disk is full, until
// ctx ends.
func (n *Node) FollowDisk(ctx context.Context) {
	for {
		select {
		case <-n.diskChanged:
		case <-ctx.Done():
			return
		}
		if n.leaving.Load() || len(n.registry().Addresses()) < 2 {
			continue
		}
		full := n.registry().DiskTrouble() != nil
		n.registry().SetDraining(full)
		if full {
			n.leaveToOthers(ctx)
		}
	}
}

// leaveToOthers hands over leadership and sessions, as far as other nodes have room.
func (n *Node) leaveToOthers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Knobs.ShutdownTimeout)
	defer cancel()
	if o := n.registry().Overview(); o.Leader == o.ID {
		if err := n.registry().Transfer(ctx, ""); err != nil {
			n.cfg.Logger.Warn("no other node can lead while this one's disk is full", "error", err)
		}
	}
	left, err := admin{n}.moveWithRetry(ctx)
	n.cfg.Logger.Warn("sessions were handed over, since this node's disk is full", "left", left, "error", err)
}

// storeTrouble says why this node has no room for checkpoints; nil: it has room.
func (n *Node) storeTrouble() error {
	if store := n.store.Load(); store != nil {
		return store.Trouble()
	}
	return nil
}
