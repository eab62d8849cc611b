package cluster

import (
	"context"
	"crypto/sha256"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
)

// PublishTools implements driver.ToolRegistry. It stores the sets of tools that aren't stored yet, and
// then offers all of them. Other nodes see either all the new tools or the former tools. A node offers
// at most 32,768 tools of any number of pools, in at most 64 sets of about 64 KiB, so 4 MiB in all.
// Where nothing has
// changed, nothing is written. Errors: payload_too_large; invalid_arguments; fenced while the node
// isn't registered; queue_full when all nodes together offer too much; those of a write.
func (n *Node) PublishTools(ctx context.Context, tools []driver.OfferedTool) error {
	pieces, err := fsm.ToolSets(tools)
	if err != nil {
		return err
	}
	if err := n.check(ctx); err != nil || n.membership == nil {
		return err
	}
	self := driver.Owner{Node: n.ID(), Incarnation: n.membership.incarnation()}
	sums := make([]fsm.Sum, 0, len(pieces))
	for _, content := range pieces {
		sums = append(sums, sha256.Sum256(content))
	}
	missing, offered := n.machine.MissingToolSets(self.Node, sums)
	if offered {
		return nil
	}
	for _, i := range missing {
		if _, err := n.propose(ctx, fsm.StoreTools(self, pieces[i])); err != nil {
			return err
		}
	}
	_, err = n.propose(ctx, fsm.OfferTools(self, sums))
	return err
}

// NodeTools implements driver.ToolRegistry. The list is kept until a node or what it offers
// changes.
func (n *Node) NodeTools() []driver.NodeTool {
	if n.membership == nil {
		return nil
	}
	return n.machine.NodeTools(n.ID())
}
