package cluster

import (
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
)

// Moved lists the sessions that an owner has, or had when it was lost, by id. Sessions that
// have lost another owner since are left out. It's read from memory.
func (n *Node) Moved(from driver.Owner) []fsm.MovedSession { return n.machine.Moved(from) }

// Left implements driver.OwnerRegistry.
func (n *Node) Left(id driver.SessionID) driver.Left { return n.machine.LeftHome(id) }

// LeftEpoch is an epoch since which a session has had no other home than that of Left; zero: there is none.
func (n *Node) LeftEpoch(id driver.SessionID) uint64 { return n.machine.LeftEpoch(id) }

// Lived says where a session lived before its last owner was lost, whatever has become of
// the session since. It's read from memory.
func (n *Node) Lived(id driver.SessionID) driver.Left { return n.machine.LastHome(id) }
