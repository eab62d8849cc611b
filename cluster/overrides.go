package cluster

import (
	"context"
	"maps"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// SetPoolOverride sets knobs of the pools of a name, on all nodes. They replace the knobs that were
// set before; without any, each node's own configuration holds. Only the host knows what the knobs
// mean. A pool has at most 32 knobs and 4 KiB, and at most 256 pools have knobs. Errors:
// payload_too_large; invalid_arguments; queue_full; those of a write.
func (n *Node) SetPoolOverride(ctx context.Context, pool string, knobs map[string]string) error {
	return n.override(ctx, fsm.SetPoolOverride(pool, maps.Clone(knobs)))
}

// ChangePoolOverride does what SetPoolOverride does, if the knobs that are set equal former. Otherwise
// it changes nothing, and the error is conflict. An operator who changes one of several knobs has read
// the others first: without the comparison, two operators at two nodes would undo each other's changes
// in silence.
func (n *Node) ChangePoolOverride(ctx context.Context, pool string, former, knobs map[string]string) error {
	return n.override(ctx, fsm.ChangePoolOverride(pool, maps.Clone(former), maps.Clone(knobs)))
}

func (n *Node) override(ctx context.Context, cmd *snakepitv1.RegistryCommand) error {
	pool, knobs := cmd.GetSetPoolOverride().GetPool(), cmd.GetSetPoolOverride().GetKnobs()
	if err := fsm.CheckOverride(pool, knobs); err != nil {
		return err
	}
	for knob, value := range knobs {
		if !utf8.ValidString(knob) || !utf8.ValidString(value) {
			return errdefs.New(errdefs.InvalidArguments, "a knob of pool %q isn't UTF-8", names.Cut(pool))
		}
	}
	_, err := n.propose(ctx, cmd)
	return err
}

// PoolOverrides gives the knobs that are set, by pool. The result is read from memory, and belongs to
// the caller.
func (n *Node) PoolOverrides() map[string]map[string]string {
	return n.machine.Overrides()
}

// tellOverrides tells the host the knobs that are set, once the node is open and whenever
// they change. The first time it tells even that there are none: the host may have read an
// old state from its disk.
func (n *Node) tellOverrides(opened, changed <-chan struct{}) {
	select {
	case <-opened:
	case <-n.ending:
		return
	}
	var last map[string]map[string]string // nil: the host was told nothing yet
	for {
		select {
		case <-changed:
		case <-n.ending:
			return
		}
		next := n.PoolOverrides()
		if last != nil && maps.EqualFunc(last, next, maps.Equal[map[string]string, map[string]string]) {
			continue
		}
		last = next
		n.cfg.OnOverrides(n.PoolOverrides())
	}
}
