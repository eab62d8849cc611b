package durability

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// storage says which node's store, if any, has accepted a dict's last checkpoint.
type storage int

const (
	storedHere      storage = iota
	relayDue                // this node's store has refused the checkpoint; the next attempt also tries other nodes
	storedElsewhere         // this node's store has refused the checkpoint, and another node's has accepted it
	storedNowhere           // every node that was tried has refused the checkpoint
)

func (d *dict) lastStorage() storage {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.storage
}

func (d *dict) noteStorage(s storage) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.storage = s
}

// isRefused reports whether this node's store has refused the dict's last checkpoint.
func (d *dict) isRefused() bool { return d.lastStorage() != storedHere }

// mayRelay reports whether err is a refusal by this node's store, and an immediate retry can send the checkpoint to
// another node instead.
func (d *dict) mayRelay(err error) bool { return mayBeOfStore(err) && d.lastStorage() == relayDue }

// receiveAnywhere has the worker send a checkpoint to this node's store. If the store refuses it, the worker sends it
// again to another node with room, and receiveAnywhere also returns that node's id. No call may change the dict between
// the attempts, so other nodes are tried only if u.Taken is nil, which means that the session's calls are still blocked.
func (m *memory) receiveAnywhere(ctx context.Context, d *dict, row checkpoint.Row, u checkpoint.Upload) (checkpoint.Stored, string, error) {
	stored, isRefusal, refusal := m.receive(ctx, d, u)
	if refusal == nil {
		d.noteStorage(storedHere)
	}
	if !isRefusal {
		return stored, "", refusal
	}
	nodes := m.relayTargets(row)
	if len(nodes) > 0 && u.Taken != nil {
		d.noteStorage(relayDue)
		return stored, "", refusal
	}
	d.changes.demandUpload()
	for _, u.To = range nodes {
		stored, isRefusal, err := m.receive(ctx, d, u)
		if err == nil {
			d.noteStorage(storedElsewhere)
			return stored, u.To, nil
		}
		if u.To == m.nextOwner { // The session is moving to u.To, so the move needs the error from u.To.
			return stored, "", err
		}
		if !isRefusal && errdefs.ReasonOf(err) != errdefs.HostUnreachable {
			return stored, "", err
		}
	}
	d.noteStorage(storedNowhere)
	return stored, "", refusal
}

// relayTargets lists the other nodes to which a checkpoint may be sent if this node's store refuses it. The nodes that
// have the session's last checkpoint come first, since they have most chunks already.
func (m *memory) relayTargets(row checkpoint.Row) []string {
	if m.nextOwner != "" {
		return []string{m.nextOwner}
	}
	var holders, others []string
	for _, o := range m.keeper.registry.OtherOwners() {
		switch {
		case m.keeper.registry.HasFullStore(o.Node):
		case slices.Contains(row.Nodes, o.Node):
			holders = append(holders, o.Node)
		default:
			others = append(others, o.Node)
		}
	}
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	return append(holders, others...)
}

// mayBeOfStore reports whether err is a kind of error that the store returns when its disk is full or can't be written.
func mayBeOfStore(err error) bool {
	reason := errdefs.ReasonOf(err)
	return err != nil && (reason == errdefs.DiskFull || reason == errdefs.Internal)
}
