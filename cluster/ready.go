package cluster

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Ready is closed once the node has caught up. Without Config.Background, that is before Open returns.
// Until then reads and writes fail at once with no_quorum: the node's own disk may be long out of
// date, and a session that isn't on it may exist. The node gets its lease shortly before. A start that
// is refused for good ends the node: then [Node.Done] is closed, and Ready never is.
func (n *Node) Ready() <-chan struct{} { return n.ready }

func (n *Node) isReady() error {
	select {
	case <-n.ready:
		return nil
	default:
	}
	e := errdefs.New(errdefs.NoQuorum, "this node has found no leader since it started, and knows nothing for certain")
	e.Hint = "start the other nodes, or look why they can't be reached"
	return e
}

// markReady lets reads and writes in.
func (n *Node) markReady() {
	n.began = n.proposer.applied.Load()
	close(n.ready)
}

// catchUpLater catches up for a node that is open already. It gives up when the node ends.
func (n *Node) catchUpLater() {
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		select {
		case <-n.ending:
			cancel()
		case <-ctx.Done():
		}
	})
	if err := n.catchUp(ctx); err != nil {
		n.fail(openError(n.cfg.Dir, err))
		return
	}
	n.markReady()
}
