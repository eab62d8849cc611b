package node

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// startQuorumWait is how long a starting node waits for a majority. Then it begins to
// serve calls without a session.
const startQuorumWait = 5 * time.Second

// frozenQuorumWait is the same for a node with frozen workers, which it must end when it stops waiting.
const frozenQuorumWait = 10 * time.Second

// AwaitQuorum returns once the node's registry has caught up, or after startQuorumWait.
// It fails when the node can't be a member, and when ctx ends.
func (n *Node) AwaitQuorum(ctx context.Context) error {
	wait := startQuorumWait
	if slices.ContainsFunc(n.cfg.Launcher.Survivors(), func(s driver.Survivor) bool { return s.Frozen }) {
		wait = max(wait, min(n.cfg.Knobs.StopAfter, frozenQuorumWait))
	}
	patience := time.NewTimer(wait)
	defer patience.Stop()
	select {
	case <-n.registry().Ready():
		if !n.isMember {
			n.awaitVoters(ctx)
		}
	case <-n.registry().Done():
		if err := n.registry().Err(); err != nil {
			return err
		}
		return errdefs.New(errdefs.NoQuorum, "the registry has ended")
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-patience.C:
		n.cfg.Logger.Warn("no majority of the nodes is reached: only calls without a session are served until there is one", "waited", wait)
	}
	return nil
}

// Quorum reports whether the node has reached a majority since it started. Only then does it know
// its sessions.
func (n *Node) Quorum() bool {
	select {
	case <-n.registry().Ready():
		return true
	default:
		return false
	}
}
