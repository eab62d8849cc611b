package fsm

import (
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// MaxMoves is how many sessions one command may move.
const MaxMoves = 500

// rehome moves what it can. A move that comes too late isn't an error, because the leader looks
// again at what is left.
func (s *state) rehome(c *snakepitv1.Rehome, at position) Outcome {
	if err := at.checkTerm(c.GetTerm()); err != nil {
		return refused(err)
	}
	if len(c.GetMoves()) > MaxMoves {
		return refused(errdefs.New(errdefs.Internal, "%d moves in one command", len(c.GetMoves())))
	}
	seen := map[string]bool{} // two moves of one session would share an epoch
	for _, m := range c.GetMoves() {
		if !seen[m.GetId()] {
			s.rehomeSession(m, at)
		}
		seen[m.GetId()] = true
	}
	return Outcome{}
}

// rehomeSession is a move that the session's owner hasn't asked for.
func (s *state) rehomeSession(c *snakepitv1.MoveSession, at position) {
	known := s.sessions[driver.SessionID(c.GetId())]
	if known == nil || s.checkLocal(known, Owner{Node: c.GetNode()}) != nil {
		return
	}
	o := s.giveTo(c, at)
	if o.Err != nil {
		return
	}
	if known.Owner != (Owner{}) { // else it's from a backup, and no node has lost it
		s.noteMove(SessionsTaken, known, o.Session.Owner)
	}
	if known.Home != "" {
		s.rememberHome(known)
	}
}

// moveSession is a move that a node asks for. The session's owner tells its worker to forget
// it. A session that goes back to the node that lost it, without a home in between, keeps its
// last home.
func (s *state) moveSession(c *snakepitv1.MoveSession, at position) Outcome {
	was := s.sessions[driver.SessionID(c.GetId())]
	o := s.giveTo(c, at)
	if o.Err == nil {
		s.noteMove(SessionsMoved, was, o.Session.Owner)
	}
	if l, known := s.lastHomes[driver.SessionID(c.GetId())]; known && o.Err == nil {
		l.kept = l.kept && was.Home == "" && c.GetNode() == l.Owner.Node
		s.lastHomes[driver.SessionID(c.GetId())] = l
	}
	return o
}

func (s *state) giveTo(c *snakepitv1.MoveSession, at position) Outcome {
	known, err := s.find(driver.SessionID(c.GetId()))
	if err != nil {
		return refused(err)
	}
	if known.Epoch != c.GetFromEpoch() {
		return refused(wrongEpoch(known, c.GetFromEpoch()))
	}
	to := Owner{Node: c.GetNode(), Incarnation: c.GetIncarnation()}
	if err := s.checkOwner(to); err != nil {
		return refused(err)
	}
	moved := *known
	moved.Owner, moved.Home = to, ""
	return s.put(moved, at.epoch)
}

// wrongEpoch refuses a change of a session that has changed hands or homes since.
func wrongEpoch(known *Session, from uint64) *errdefs.Error {
	return errdefs.New(errdefs.Conflict, "session %q is at epoch %d, not %d", names.Cut(string(known.ID)), known.Epoch, from)
}

// Orphan is a session whose owner isn't there any more.
type Orphan struct {
	ID    driver.SessionID
	Pool  string
	Epoch uint64
	Owner Owner
	Row   *Member // the present row of the owner's node, or nil if that node is forgotten
}

// Orphans lists the sessions whose owner isn't up under its incarnation, by id. A local
// session is no orphan while its node is a member.
func (m *Machine) Orphans() []Orphan {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var all []Orphan
	for _, s := range m.state.sessions {
		row := m.state.nodes[s.Owner.Node]
		ownerServes := row != nil && row.Serves() && row.Incarnation == s.Owner.Incarnation
		tiedToMember := row != nil && s.local() && row.Status != StatusLeft
		if ownerServes || tiedToMember {
			continue
		}
		all = append(all, Orphan{s.ID, s.Pool, s.Epoch, s.Owner, row})
	}
	slices.SortFunc(all, func(a, b Orphan) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return all
}
