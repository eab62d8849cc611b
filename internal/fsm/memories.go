package fsm

import (
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/recordwire"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// runMemory runs the commands that came with version 6 and later.
func (s *state) runMemory(c *snakepitv1.RegistryCommand, at position) (o Outcome, ok bool) {
	var err error
	switch c := c.GetCommand().(type) {
	case *snakepitv1.RegistryCommand_SetMemory:
		err = s.setMemory(c.SetMemory)
	case *snakepitv1.RegistryCommand_PatchMemory:
		err = s.patchMemory(c.PatchMemory)
	case *snakepitv1.RegistryCommand_SetMemoryNodes:
		err = s.setMemoryNodes(c.SetMemoryNodes)
	case *snakepitv1.RegistryCommand_OpenCopy:
		o, err = s.openCopy(c.OpenCopy, at.epoch)
	case *snakepitv1.RegistryCommand_SetSessionPool:
		o, err = s.setSessionPool(c.SetSessionPool, at.epoch)
	default:
		return Outcome{}, false
	}
	if err != nil {
		return refused(errdefs.Of(err)), true
	}
	return o, true
}

// recordCommand is what SetMemory and PatchMemory have in common.
type recordCommand interface {
	GetId() string
	GetEpoch() uint64
	GetFromManifest() []byte
	GetMemory() *snakepitv1.MemoryRecord
}

// recordChange is a recordCommand, decoded.
type recordChange struct {
	session    *Session
	from       checkpoint.Hash
	last, next checkpoint.Record
}

func (s *state) readChange(c recordCommand) (change recordChange, err error) {
	if change.session, err = s.findAt(driver.SessionID(c.GetId()), c.GetEpoch()); err != nil {
		return change, err
	}
	if change.from, err = recordwire.DecodeHash(c.GetFromManifest()); err != nil {
		return change, err
	}
	change.last = tables.MemoryOrZero(change.session.Memory)
	change.next, err = recordwire.Decode(c.GetMemory())
	return change, err
}

func (s *state) setMemory(c *snakepitv1.SetMemory) error {
	change, err := s.readChange(c)
	if err != nil {
		return err
	}
	record, err := change.last.Replace(change.session.ID, change.from, change.next)
	if err != nil {
		return err
	}
	s.putMemory(change.session, &record)
	return nil
}

func (s *state) patchMemory(c *snakepitv1.PatchMemory) error {
	change, err := s.readChange(c)
	if err != nil {
		return err
	}
	from := checkpoint.Version{Manifest: change.from, Patch: c.GetFromPatch()}
	record, err := change.last.Amend(change.session.ID, from, checkpoint.Patch(c.GetChange()), change.next)
	if err != nil {
		return err
	}
	s.putMemory(change.session, &record)
	return nil
}

func (s *state) setMemoryNodes(c *snakepitv1.SetMemoryNodes) error {
	known, missing := s.find(driver.SessionID(c.GetId()))
	if missing != nil {
		return missing
	}
	manifest, err := recordwire.DecodeHash(c.GetManifest())
	if err != nil {
		return err
	}
	record, err := tables.MemoryOrZero(known.Memory).WithNodes(known.ID, manifest, c.GetNodes())
	if err != nil {
		return err
	}
	s.putMemory(known, &record)
	return nil
}

// openCopy only reads the source, as the entry's earlier commands have left it. So the source isn't the
// command's [Subject], and many copies of one session can share an entry.
func (s *state) openCopy(c *snakepitv1.OpenCopy, epoch uint64) (Outcome, error) {
	source, err := s.findAt(driver.SessionID(c.GetSource()), c.GetSourceEpoch())
	if err != nil {
		return Outcome{}, err
	}
	id := driver.SessionID(c.GetId())
	if s.sessions[id] != nil {
		return Outcome{}, checkpoint.CopyExists(id)
	}
	if uint64(len(s.sessions)) >= c.GetLimit() {
		return Outcome{}, driver.SessionQuota(int(c.GetLimit())) //nolint:gosec // Config bounds it
	}
	copied := Session{Session: source.Session, Values: withVersion(source.Values, epoch)}
	copied.ID, copied.Home, copied.OpenedAt = id, "", c.GetOpenedAt().AsTime()
	if source.Memory != nil {
		copied.Memory = new(source.Memory.ForCopy())
	}
	if s.checkOwner(copied.Owner) != nil {
		s.watch.noteNodes() // the leader may have listed that owner's sessions already, and must look again
	}
	s.expired.Remove(id)
	return s.put(copied, epoch), nil
}

func (s *state) setSessionPool(c *snakepitv1.SetSessionPool, epoch uint64) (Outcome, error) {
	known, err := s.findAt(driver.SessionID(c.GetId()), c.GetEpoch())
	if err != nil {
		return Outcome{}, err
	}
	moved := *known
	moved.Session = known.MovedTo(c.GetPool())
	delete(s.lastHomes, moved.ID) // That worker belongs to the other pool.
	if s.checkOwner(moved.Owner) != nil {
		s.watch.noteNodes() // No node may have had the other pool, so the leader must look again.
	}
	return s.put(moved, epoch), nil
}

// findAt finds a session, and fails with fenced if the session has another epoch.
func (s *state) findAt(id driver.SessionID, epoch uint64) (*Session, error) {
	known, missing := s.find(id)
	if missing != nil {
		return nil, missing
	}
	if known.Epoch != epoch {
		return nil, driver.EpochFenced(id, known.Epoch, epoch)
	}
	return known, nil
}

// putMemory gives a session another record. The session keeps its epoch.
func (s *state) putMemory(known *Session, record *checkpoint.Record) {
	row := *known
	row.Memory = record
	s.sessions[row.ID] = &row
}

// withVersion returns a state whose keys all have one version. It shares the bytes of the values.
func withVersion(values map[string]Value, version uint64) map[string]Value {
	if len(values) == 0 {
		return nil
	}
	next := make(map[string]Value, len(values))
	for key, v := range values {
		next[key] = Value{Bytes: v.Bytes, Version: version}
	}
	return next
}

// noteLostWrites marks the records of all memories as perhaps older than the truth.
func (s *state) noteLostWrites() {
	for _, row := range s.sessions {
		if row.Memory != nil {
			s.putMemory(row, tables.MemoryAfterLostWrites(*row.Memory))
		}
	}
}
