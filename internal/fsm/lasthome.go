package fsm

import (
	"cmp"
	"slices"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// lastHomes says where sessions lived when they last lost an owner. It isn't part of the
// state, and no snapshot has it. A node that was sent a snapshot doesn't know these homes:
// its sessions are restored from their state, and lose what a worker had in memory.
type lastHomes map[driver.SessionID]lastHome

type lastHome struct {
	driver.Left

	epoch uint64 // the session's, with that owner
	kept  bool   // the worker there wasn't told to forget the session
}

// lostNodes are the incarnations of nodes that were lost while this machine followed the
// log. The machine may have missed some of the moves that followed an earlier loss. A worker may go
// on only where all of its sessions do, so the homes of an earlier loss aren't remembered.
type lostNodes map[string]uint64

// rememberHome keeps the home of a session that has just lost its owner.
func (s *state) rememberHome(was *Session) {
	delete(s.lastHomes, was.ID)
	if incarnation, seen := s.lostNodes[was.Owner.Node]; seen && incarnation == was.Owner.Incarnation {
		s.lastHomes[was.ID] = lastHome{Left: driver.Left{Owner: was.Owner, Home: was.Home}, epoch: was.Epoch, kept: true}
	}
}

// MovedSession is a session that lives, or lived, with an owner.
type MovedSession struct {
	ID    driver.SessionID
	Home  driver.WorkerID // its worker with that owner
	Owner driver.Owner    // its present owner
}

// Moved lists the sessions that an owner has, or had when it was lost, by id. Sessions that
// have lost another owner since are left out.
func (m *Machine) Moved(from driver.Owner) []MovedSession {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var all []MovedSession
	for id, s := range m.state.sessions {
		l := m.state.lastHomes[id]
		switch from {
		case s.Owner:
			all = append(all, MovedSession{ID: id, Home: s.Home, Owner: s.Owner})
		case l.Owner:
			all = append(all, MovedSession{ID: id, Home: l.Home, Owner: s.Owner})
		}
	}
	slices.SortFunc(all, func(a, b MovedSession) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// LeftHome is the home that a session had with its last owner, while that worker may still
// have the session: the session has no new home, and the old home wasn't told to forget it.
func (m *Machine) LeftHome(id driver.SessionID) driver.Left {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.keptHome(id).Left
}

// LeftEpoch is the epoch that a session had at its LeftHome; zero: there is none.
func (m *Machine) LeftEpoch(id driver.SessionID) uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.keptHome(id).epoch
}

func (s *state) keptHome(id driver.SessionID) lastHome {
	row, l := s.sessions[id], s.lastHomes[id]
	if row == nil || row.Home != "" || !l.kept {
		return lastHome{}
	}
	return l
}

// LastHome is the home that a session had before its last owner was lost, whatever has
// become of the session since.
func (m *Machine) LastHome(id driver.SessionID) driver.Left {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.lastHomes[id].Left
}
