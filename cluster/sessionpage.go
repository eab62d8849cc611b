package cluster

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// SessionPage is Sessions for one page. It copies only the sessions that it returns.
func (n *Node) SessionPage(ctx context.Context, q replicated.SessionQuery) ([]driver.Session, replicated.SessionCounts, error) {
	if err := n.check(ctx); err != nil {
		return nil, replicated.SessionCounts{}, err
	}
	rows, counts := replicated.SelectPage(n.machine.Sessions(), q, func(s *fsm.Session) (id, pool string) { return string(s.ID), s.Pool })
	page := make([]driver.Session, len(rows))
	for i, s := range rows {
		page[i] = n.callerCopy(s)
	}
	return page, counts, nil
}

// SessionIDs returns the ids of all sessions, which is quicker than Sessions.
func (n *Node) SessionIDs() map[driver.SessionID]struct{} { return n.machine.SessionIDs() }

// CountUnsaved counts the sessions that have driver.UnsavedKey, and all sessions, as far as this node knows. It reads each
// session.
func (n *Node) CountUnsaved() (unsaved, all int) { return n.machine.CountUnsaved() }
