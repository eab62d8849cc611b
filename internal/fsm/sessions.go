package fsm

import (
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func (s *state) openSession(c *snakepitv1.OpenSession, epoch uint64) Outcome {
	session := rowFromWire(c.GetSession())
	if known := s.sessions[session.ID]; known != nil {
		return Outcome{Session: known}
	}
	if s.expired.Has(session.ID) && !c.GetReopen() {
		return refused(errdefs.Of(driver.SessionExpired(session.ID)))
	}
	if uint64(len(s.sessions)) >= c.GetLimit() {
		return refused(errdefs.Of(driver.SessionQuota(int(c.GetLimit())))) //nolint:gosec // Config bounds it
	}
	if session.Owner != (Owner{}) {
		if err := s.checkOwner(session.Owner); err != nil {
			return refused(err)
		}
	}
	session.Values = nil
	s.expired.Remove(session.ID)
	return s.put(session, epoch)
}

func (s *state) bindSession(c *snakepitv1.BindSession, epoch uint64) Outcome {
	known, err := s.find(driver.SessionID(c.GetId()))
	if err != nil {
		return refused(err)
	}
	if known.Epoch != c.GetFromEpoch() {
		return refused(wrongEpoch(known, c.GetFromEpoch()))
	}
	moved := *known
	moved.Home = driver.WorkerID(c.GetHome())
	return s.put(moved, epoch)
}

func (s *state) forgetSession(c *snakepitv1.ForgetSession) Outcome {
	id := driver.SessionID(c.GetId())
	if c.GetErase() {
		return s.eraseSession(id)
	}
	known := s.sessions[id]
	if known == nil {
		return Outcome{}
	}
	if from := c.GetFromEpoch(); from != 0 && known.Epoch != from {
		return refused(wrongEpoch(known, from))
	}
	delete(s.sessions, id)
	delete(s.lastHomes, id)
	s.watch.noteOwner(id, known.Owner, Owner{})
	if c.GetExpired() {
		s.expired.Add(id)
	}
	return Outcome{}
}

// put records a session under a new epoch.
func (s *state) put(session Session, epoch uint64) Outcome {
	session.Epoch = epoch
	var before Owner
	if known := s.sessions[session.ID]; known != nil {
		before = known.Owner
	}
	s.sessions[session.ID] = &session
	if before != session.Owner {
		s.watch.noteOwner(session.ID, before, session.Owner)
	}
	return Outcome{Session: &session}
}

func (s *state) find(id driver.SessionID) (*Session, *errdefs.Error) {
	if known := s.sessions[id]; known != nil {
		return known, nil
	}
	if s.expired.Has(id) {
		return nil, errdefs.Of(driver.SessionExpired(id))
	}
	return nil, errdefs.Of(driver.SessionNotFound(id))
}

// SessionIDs is the set of all sessions.
func (m *Machine) SessionIDs() map[driver.SessionID]struct{} {
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := make(map[driver.SessionID]struct{}, len(m.state.sessions))
	for id := range m.state.sessions {
		all[id] = struct{}{}
	}
	return all
}
