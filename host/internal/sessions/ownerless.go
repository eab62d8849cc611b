package sessions

import (
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// Node is the node that asks. Outside a cluster, Self returns the zero owner and true.
type Node interface {
	Self() (self driver.Owner, holdsLease bool)
}

// IsOwnerless reports whether a session with this owner is in a cluster, and belongs to no node.
func IsOwnerless(owner driver.Owner, node Node) bool {
	if owner != (driver.Owner{}) {
		return false
	}
	self, holdsLease := node.Self()
	return self != owner || !holdsLease
}

// RefuseOwnerless returns the session_moved that makes a request wait for the session's first owner.
func RefuseOwnerless(id driver.SessionID) error {
	return errdefs.Wrap(errdefs.SessionMoved, driver.ErrOwnedElsewhere, "session %q waits for a node that has room for it", names.Cut(string(id)))
}
