package cluster

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
)

// Owner implements driver.OwnerRegistry. It's read from memory.
func (n *Node) Owner(ctx context.Context, id driver.SessionID) (owner driver.Owner, epoch uint64, err error) {
	if err := n.check(ctx); err != nil {
		return driver.Owner{}, 0, err
	}
	row, missing := n.machine.Session(id)
	if missing != nil {
		return driver.Owner{}, 0, missing
	}
	if n.membership == nil {
		return driver.Owner{}, row.Epoch, nil
	}
	return row.Owner, row.Epoch, nil
}

// Serves implements driver.NodeRegistry.
func (n *Node) Serves(node string) bool {
	m := n.machine.Member(node)
	return m != nil && m.Serves()
}

// OtherNodes implements driver.NodeRegistry.
func (n *Node) OtherNodes() []string {
	var all []string
	for _, m := range n.machine.Members() {
		if m.Serves() && m.ID != n.ID() {
			all = append(all, m.ID)
		}
	}
	return all
}

// SetDraining says whether this node is to get no new sessions. The node keeps the sessions that it
// has. The other nodes know with its next renewal.
func (n *Node) SetDraining(on bool) {
	if n.membership != nil {
		n.membership.draining.Store(on)
	}
}

// MoveSession implements driver.OwnerRegistry. The move is on disk when it returns.
func (n *Node) MoveSession(ctx context.Context, id driver.SessionID, from uint64, to driver.Owner) (driver.Session, error) {
	if err := validateSession(driver.Session{ID: id}); err != nil {
		return driver.Session{}, err
	}
	o, err := n.propose(ctx, fsm.MoveSession(id, from, to))
	if err != nil {
		return driver.Session{}, err
	}
	return n.callerCopy(o.Session), nil
}

// tellOwners tells the host of every session that this node begins or ceases to own.
func (m *membership) tellOwners(ctx context.Context) {
	for {
		select {
		case <-m.watch.OwnersChanged:
		case <-ctx.Done():
			return
		}
		touched, all := m.watch.TakeOwners()
		if m.n.cfg.OnOwner == nil {
			continue
		}
		if all {
			touched = m.n.machine.SessionIDs()
		}
		for id := range touched {
			m.n.cfg.OnOwner(m.ownerChange(id))
		}
	}
}

func (m *membership) ownerChange(id driver.SessionID) driver.OwnerChange {
	row, missing := m.n.machine.Session(id)
	if missing != nil {
		return driver.OwnerChange{Session: driver.Session{ID: id}}
	}
	self := m.n.machine.Member(m.n.ID())
	mine := self != nil && self.Nonce == m.nonce && row.Owner == (driver.Owner{Node: self.ID, Incarnation: self.Incarnation})
	return driver.OwnerChange{Session: m.n.callerCopy(row), Owner: row.Owner, Mine: mine}
}

// ExpireSession implements driver.OwnerRegistry. The session is ended only while it has
// the epoch under which its time has run out: an owner that lost the session can't end it
// for its successor.
func (n *Node) ExpireSession(ctx context.Context, id driver.SessionID, epoch uint64) error {
	if err := validateSession(driver.Session{ID: id}); err != nil {
		return err
	}
	const expired = true
	_, err := n.propose(ctx, fsm.ForgetSession(id, expired, epoch))
	return err
}
