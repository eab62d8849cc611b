package cluster

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// removalCheckEvery is how often a node without a lease asks whether it's still a member.
const removalCheckEvery = 2 * time.Second

// watchForRemoval ends a node that was removed or replaced while it was cut off. Raft sends such a node
// nothing, so it never learns of the leader that would refuse its renewal.
func (m *membership) watchForRemoval(ctx context.Context) {
	ticks := time.NewTicker(removalCheckEvery)
	defer ticks.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks.C:
		}
		if m.n.isReady() != nil || m.n.LeaseLeft() > 0 { // A start asks all nodes by itself.
			continue
		}
		if err := m.askIfRemoved(ctx); err != nil && ctx.Err() == nil {
			m.n.fail(err)
			return
		}
	}
}

// askIfRemoved returns node_removed if another node says so. A renewal without an incarnation grants nothing.
func (m *membership) askIfRemoved(ctx context.Context) error {
	for _, other := range m.n.machine.Members() {
		if other.ID == m.n.ID() || other.Status == fsm.StatusLeft {
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, m.n.timing.scale(askWait))
		_, err := m.renewAt(bounded, other.ID, &snakepitv1.RenewRequest{Id: m.n.ID()})
		cancel()
		if errdefs.ReasonOf(err) == errdefs.NodeRemoved {
			return err
		}
	}
	return nil
}
