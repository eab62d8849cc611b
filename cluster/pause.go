package cluster

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Pause says that this node is about to end and to start again within a time of at most five minutes,
// as for an upgrade. Until then no other node gets its sessions. Its next start owns all of them under
// the same epochs, as soon as this start's lease has ended; [Node.Close] gives the lease back. The
// node gets no new sessions from here on, and keeps its lease until it's closed. If within is zero,
// the node goes on after all. Pause blocks until that is recorded. On a host that isn't one of several
// nodes it does nothing. Errors: invalid_arguments; fenced while the node isn't registered; those of a
// write.
func (n *Node) Pause(ctx context.Context, within time.Duration) error {
	if within < 0 || within > fsm.MaxPause {
		return errdefs.New(errdefs.InvalidArguments, "a node can't pause for %s, only for up to %s", within, fsm.MaxPause)
	}
	if err := n.check(ctx); err != nil || n.membership == nil {
		return err
	}
	_, err := n.propose(ctx, fsm.PauseNode(driver.Owner{Node: n.ID(), Incarnation: n.membership.incarnation()}, within))
	return err
}
