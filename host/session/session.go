package session

import (
	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
)

//nolint:revive // each type is documented where it's declared
type (
	CloseNotice = sessions.CloseNotice
	Engine      = sessions.Engine
	Entry       = sessions.Entry
	HeldSlot    = sessions.HeldSlot
	Hook        = sessions.Hook
	Owners      = sessions.Owners
	Ownership   = sessions.Ownership
	State       = sessions.State
	Table       = sessions.Table
	Turn        = sessions.Turn
)

// The constants are documented where they are declared.
const (
	CloseHookWait = sessions.CloseHookWait
	SavedKept     = sessions.SavedKept

	OwnedHere      = sessions.OwnedHere
	LeaseExpired   = sessions.LeaseExpired
	PreviousStart  = sessions.PreviousStart
	OwnedElsewhere = sessions.OwnedElsewhere
)

// ErrHomeChanged says that a call was granted another worker than its session's home, and tries again.
var ErrHomeChanged = sessions.ErrHomeChanged

// New returns an empty table for at most limit sessions. For each, another node may leave
// at most saved bytes here before a move.
func New(e Engine, r driver.Registry, o *Owners, limit, saved int, log hclog.Logger) *Table {
	return sessions.New(e, r, o, limit, saved, log)
}

// NewOwners returns nil for the registry of a single node.
func NewOwners(r driver.Registry) *Owners { return sessions.NewOwners(r) }

// MayOpen reports whether a call may open its session, when err says why a registry hasn't found it.
func MayOpen(r *driver.Request, err error) bool { return sessions.MayOpen(r, err) }
