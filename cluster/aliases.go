package cluster

import (
	"github.com/snakepit-go/snakepit/cluster/fsm"
	"github.com/snakepit-go/snakepit/host/driver"
)

// These aliases offer what the registry holds under the names that programs know.
type (
	// Event is a change that people who look after a cluster want to know of.
	Event = fsm.Event

	// Member is a node as the registry has it.
	Member = fsm.Member
	// Status is the state of a node, such as up or down.
	Status = fsm.Status
	// Owner answers for a session: one incarnation of one node. The zero value is a host
	// that is no node.
	Owner = driver.Owner
	// OwnerChange says that this node has begun to own a session, or doesn't any more.
	OwnerChange = driver.OwnerChange
	// MovedSession is a session that lives, or lived, with an owner.
	MovedSession = fsm.MovedSession
	// Value is the value of one key of a session's state. A Value never changes.
	Value = driver.StateValue
	// Change changes one key of a session's state.
	Change = driver.StateChange
)

// The statuses. Only a node that is up gets sessions. A node that is draining or pausing keeps the
// sessions that it has.
const (
	StatusUp       = fsm.StatusUp
	StatusDraining = fsm.StatusDraining
	StatusDown     = fsm.StatusDown    // its lease has ended
	StatusLeft     = fsm.StatusLeft    // removed; its id can't come back
	StatusPausing  = fsm.StatusPausing // it has ended for a while, or is about to
)
