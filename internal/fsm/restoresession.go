package fsm

import (
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/recordwire"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// restoreSession gives a session the state of a backup. An open session keeps its owner, so no
// second node serves it. Its new epoch fences the calls that have read the former state, and
// without a home it begins anew on a worker.
func (s *state) restoreSession(c *snakepitv1.RestoreSession, epoch uint64) Outcome {
	values, err := s.restoredValues(c.GetSession().GetState(), epoch)
	if err != nil {
		return refused(err)
	}
	saved, invalid := recordwire.Decode(c.GetSession().GetMemory())
	if invalid != nil {
		return refused(errdefs.Of(invalid))
	}
	var replaced checkpoint.Record
	session := sessionFromWire(c.GetSession())
	switch known := s.sessions[session.ID]; {
	case known != nil && !c.GetReplace():
		return refused(errdefs.New(errdefs.Exists, "session %q is open", names.Cut(string(session.ID))))
	case known != nil:
		session, replaced = known.Session, tables.MemoryOrZero(known.Memory)
		s.watch.noteOwner(session.ID, session.Owner, session.Owner)
	case uint64(len(s.sessions)) >= c.GetLimit():
		return refused(errdefs.Of(driver.SessionQuota(int(c.GetLimit())))) //nolint:gosec // Config bounds it
	default:
		session.Owner = Owner{}
		s.watch.noteNodes() // the leader looks for sessions without an owner
	}
	session.Home = ""
	delete(s.lastHomes, session.ID)
	s.expired.Remove(session.ID)
	memory := tables.MemoryFromBackup(saved, replaced)
	isSamePool := session.Pool == c.GetSession().GetPool() // A checkpoint is code, which only its own pool loads.
	if c.GetWithMemory() && isSamePool {
		memory = tables.FromBackupWithMemory(saved, replaced)
	}
	return s.put(Session{Session: session, Values: values, Memory: memory}, epoch)
}

// restoredValues holds a backup's state to the limits, and gives all its keys a new version.
func (s *state) restoredValues(entries []*snakepitv1.StateEntry, version uint64) (map[string]Value, *errdefs.Error) {
	changes := make([]*snakepitv1.StateChange, 0, len(entries))
	for _, e := range entries {
		changes = append(changes, &snakepitv1.StateChange{Key: e.GetKey(), Value: append([]byte{}, e.GetValue()...)})
	}
	return s.changed(nil, changes, version)
}
