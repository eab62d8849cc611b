package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// Memories gives the host the records of the sessions' memory. Until the node is ready, its reads may be
// long out of date, and its Consistent fails.
func (n *Node) Memories() checkpoint.Registry { return memoryRegistry{n} }

// memoryRegistry reads the rows of the state machine, and writes through the log.
type memoryRegistry struct{ node *Node }

// Row implements checkpoint.Registry.
func (r memoryRegistry) Row(id driver.SessionID) (checkpoint.Row, bool) {
	s, missing := r.node.machine.Session(id)
	if missing != nil {
		return checkpoint.Row{}, false
	}
	return r.rowOf(s), true
}

// Rows implements checkpoint.Registry.
func (r memoryRegistry) Rows() []checkpoint.Row {
	sessions := r.sessions()
	rows := make([]checkpoint.Row, len(sessions))
	for i, s := range sessions {
		rows[i] = r.rowOf(s)
	}
	return rows
}

// Manifests implements checkpoint.Registry.
func (r memoryRegistry) Manifests() []checkpoint.Hash {
	sessions := r.sessions()
	named := make([]checkpoint.Hash, len(sessions))
	for i, s := range sessions {
		named[i] = s.Memory.Manifest
	}
	return named
}

// sessions lists those that use their memory.
func (r memoryRegistry) sessions() []*fsm.Session {
	return slices.DeleteFunc(r.node.machine.Sessions(), func(s *fsm.Session) bool { return s.Memory == nil })
}

// Consistent implements checkpoint.Registry.
func (r memoryRegistry) Consistent(ctx context.Context) error { return r.node.Consistent(ctx) }

// SetMemory implements checkpoint.Registry.
func (r memoryRegistry) SetMemory(ctx context.Context, id driver.SessionID, epoch uint64, from checkpoint.Hash, next checkpoint.Record) error {
	if err := firstOf(driver.ValidateSessionID(id), next.Validate()); err != nil {
		return err
	}
	_, err := r.node.propose(ctx, tables.SetMemory(id, epoch, from, next))
	return err
}

// KeepsPatches implements checkpoint.Registry.
func (r memoryRegistry) KeepsPatches() bool {
	level, _ := r.node.machine.Level()
	return level >= replicated.PatchRules
}

// PatchMemory implements checkpoint.Registry.
func (r memoryRegistry) PatchMemory(ctx context.Context, id driver.SessionID, epoch uint64, from checkpoint.Version, change checkpoint.Patch, next checkpoint.Record) error {
	if err := firstOf(driver.ValidateSessionID(id), next.Validate()); err != nil {
		return err
	}
	_, err := r.node.propose(ctx, tables.PatchMemory(id, epoch, from, change, next))
	return err
}

// SetNodes implements checkpoint.Registry.
func (r memoryRegistry) SetNodes(ctx context.Context, id driver.SessionID, manifest checkpoint.Hash, nodes []string) error {
	if err := firstOf(driver.ValidateSessionID(id), checkpoint.Record{Nodes: nodes}.Validate()); err != nil {
		return err
	}
	_, err := r.node.propose(ctx, tables.SetMemoryNodes(id, manifest, nodes))
	return err
}

// CopySession implements checkpoint.Registry.
func (r memoryRegistry) CopySession(ctx context.Context, from driver.SessionID, epoch uint64, to driver.SessionID) (driver.Session, error) {
	if err := firstOf(driver.ValidateSessionID(from), driver.ValidateSessionID(to)); err != nil {
		return driver.Session{}, err
	}
	o, err := r.node.propose(ctx, tables.OpenCopy(from, epoch, to, r.node.sessionLimit(ctx), time.Now()))
	if err != nil {
		return driver.Session{}, err
	}
	return r.node.callerCopy(o.Session), nil
}

// SetPool implements checkpoint.Registry.
func (r memoryRegistry) SetPool(ctx context.Context, id driver.SessionID, epoch uint64, pool string) (driver.Session, error) {
	if err := driver.ValidateSessionID(id); err != nil {
		return driver.Session{}, err
	}
	o, err := r.node.propose(ctx, tables.SetSessionPool(id, epoch, pool))
	if err != nil {
		return driver.Session{}, err
	}
	return r.node.callerCopy(o.Session), nil
}

// rowOf leaves out the owner on a sole host, as Node.callerCopy does.
func (r memoryRegistry) rowOf(s *fsm.Session) checkpoint.Row {
	row := checkpoint.Row{Record: tables.MemoryOrZero(s.Memory).Clone(), Session: s.ID, Pool: s.Pool, Home: s.Home, Epoch: s.Epoch}
	if r.node.membership != nil {
		row.Owner = s.Owner.Node
	}
	return row
}
