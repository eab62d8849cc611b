package leader

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// supportedNodes is the limit that the manual states, and that integration/deploys/largest_test.go measures. Releases have
// admitted up to fsm.MaxNodes, so a larger cluster only gets a warning.
const supportedNodes = 13

// makeRoomFor sees to it that the registry can record a new node. It runs before Raft learns of the node, since
// Raft would keep a server that the registry then refuses.
func (l *Leader) makeRoomFor(ctx context.Context, m fsm.Member) error {
	if l.Machine.Member(m.ID) != nil {
		return nil
	}
	rows := l.Machine.Members()
	left := slices.DeleteFunc(slices.Clone(rows), func(row *fsm.Member) bool { return row.Status != fsm.StatusLeft })
	members := len(rows) - len(left)
	if members >= fsm.MaxNodes {
		e := errdefs.New(errdefs.InvalidConfig, "node %q can't join: the cluster has %d members, and its registry holds no more", names.Cut(m.Name), members)
		e.Hint = fmt.Sprintf("remove the nodes that are lost with `snakepit cluster remove`, or begin a second cluster; up to %d nodes are supported", supportedNodes)
		return e
	}
	if members >= supportedNodes {
		l.Log.Warn("the cluster grows beyond the supported number of nodes", "node", m.Name, "members", members+1, "supported", supportedNodes)
	}
	if len(rows) < fsm.MaxNodes {
		return nil
	}
	oldest := slices.MinFunc(left, func(a, b *fsm.Member) int { return cmp.Compare(a.Incarnation, b.Incarnation) })
	l.Log.Warn("a node that has left is forgotten, to make room for a new node", "node", oldest.Name, "id", oldest.ID)
	_, err := l.Propose(ctx, fsm.ForgetNode(oldest.ID))
	return err
}
