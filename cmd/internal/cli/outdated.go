package cli

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/members"
)

// warnIfCutOff warns if a node has answered from a copy of the registry that the cluster no longer updates.
func (p *program) warnIfCutOff(ctx context.Context, h backend.Host) {
	switch c, isNode := several(ctx, h); {
	case !isNode:
	case !c.Lease.Held:
		p.warnOfOutdated("is cut off from the leader")
	case isBehind(c, c.Self):
		p.warnOfOutdated("is behind the leader")
	}
}

func isBehind(c members.Cluster, node string) bool {
	return slices.ContainsFunc(c.Warnings, func(w members.Warning) bool { return w.Kind == members.Behind && w.Node == node })
}

func (p *program) warnOfOutdated(why string) {
	_ = printLines(p.stderr, "warning: this node "+why+", so it shows what it last knew; ask another node\n") // a failed write can't be reported
}

// readRegistry is withHost for a command that shows what the node's copy of the registry holds.
func (p *program) readRegistry(ctx context.Context, show func(context.Context, backend.Host) error) error {
	return p.withHost(ctx, func(ctx context.Context, h backend.Host) error {
		if err := show(ctx, h); err != nil {
			return err
		}
		p.warnIfCutOff(ctx, h)
		return nil
	})
}
