// Package ownerless knows the sessions of a cluster that have no owner yet. Such a session is from a backup, or
// older than the cluster, and the leader hasn't given it to a node. Both the routing of a request and the table of
// sessions must refuse it, since a request can reach the table without being routed.
//
// This package is internal to Snakepit.
package ownerless

import (
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// Node is the node that asks. Outside a cluster, Self returns the zero owner and true.
type Node interface {
	Self() (self driver.Owner, holdsLease bool)
}

// Is reports whether a session with this owner is in a cluster, and belongs to no node.
func Is(owner driver.Owner, node Node) bool {
	if owner != (driver.Owner{}) {
		return false
	}
	self, holdsLease := node.Self()
	return self != owner || !holdsLease
}

// Refuse returns the session_moved that makes a request wait for the session's first owner.
func Refuse(id driver.SessionID) error {
	return errdefs.Wrap(errdefs.SessionMoved, driver.ErrOwnedElsewhere, "session %q waits for a node that has room for it", names.Cut(string(id)))
}
