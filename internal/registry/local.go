package registry

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Local is a [Registry] in memory, for a host without other nodes. It's safe for concurrent use.
type Local struct{ *checkpoint.Local }

var _ Registry = (*Local)(nil)

// NewLocal returns an empty registry for at most maxSessions sessions (zero: 100,000).
func NewLocal(maxSessions int) *Local { return &Local{checkpoint.NewLocal(maxSessions)} }

// SessionIDs implements [Registry].
func (l *Local) SessionIDs() map[driver.SessionID]struct{} {
	all, _ := l.Sessions(context.Background()) // memory doesn't fail
	ids := make(map[driver.SessionID]struct{}, len(all))
	for i := range all {
		ids[all[i].ID] = struct{}{}
	}
	return ids
}

// SessionPage implements [Registry].
func (l *Local) SessionPage(ctx context.Context, q replicated.SessionQuery) ([]driver.Session, replicated.SessionCounts, error) {
	all, err := l.Sessions(ctx)
	page, counts := replicated.SelectPage(all, q, func(s driver.Session) (id, pool string) { return string(s.ID), s.Pool })
	return page, counts, err
}

// Claims implements [Registry].
func (*Local) Claims() replicated.ClaimRegistry { return nil }

// HasDrain implements [Registry].
func (*Local) HasDrain(string) bool { return false }

// DiskTrouble implements [Registry].
func (*Local) DiskTrouble() error { return nil }

// Self implements [driver.OwnerRegistry]. A host that is no node is the zero Owner, and needs no lease.
func (*Local) Self() (self driver.Owner, holds bool) { return driver.Owner{}, true }

// Owner implements [driver.OwnerRegistry].
func (l *Local) Owner(ctx context.Context, id driver.SessionID) (driver.Owner, uint64, error) {
	s, err := l.Session(ctx, id)
	return s.Owner, s.Epoch, err
}

// MoveSession implements [driver.OwnerRegistry].
func (*Local) MoveSession(context.Context, driver.SessionID, uint64, driver.Owner) (driver.Session, error) {
	return driver.Session{}, errdefs.New(errdefs.Unimplemented, "this host has no other nodes")
}

// Place implements [driver.OwnerRegistry].
func (*Local) Place(context.Context, string, int) ([]driver.Owner, error) { return nil, nil }

// ExpireSession implements [driver.OwnerRegistry]. No other node can have changed the epoch.
func (l *Local) ExpireSession(ctx context.Context, id driver.SessionID, _ uint64) error {
	const asExpired = true
	return l.CloseSession(ctx, id, asExpired)
}

// Left implements [driver.OwnerRegistry].
func (*Local) Left(driver.SessionID) driver.Left { return driver.Left{} }

// LeftEpoch implements [driver.OwnerRegistry].
func (*Local) LeftEpoch(driver.SessionID) uint64 { return 0 }

// Serves implements [driver.NodeRegistry].
func (*Local) Serves(string) bool { return true }

// OtherNodes implements [driver.NodeRegistry].
func (*Local) OtherNodes() []string { return nil }

// OtherOwners implements [driver.NodeRegistry].
func (*Local) OtherOwners() []driver.Owner { return nil }

// Consistent implements [driver.NodeRegistry].
func (*Local) Consistent(context.Context) error { return nil }

// HasFullStore implements [driver.NodeRegistry]. The only store refuses checkpoints by itself.
func (*Local) HasFullStore(string) bool { return false }

// PublishTools implements [driver.ToolRegistry].
func (*Local) PublishTools(context.Context, []driver.OfferedTool) error { return nil }

// NodeTools implements [driver.ToolRegistry].
func (*Local) NodeTools() []driver.NodeTool { return nil }
