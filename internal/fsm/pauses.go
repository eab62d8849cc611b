package fsm

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// MaxPause is the longest time for which a node may say that it pauses.
	MaxPause = 5 * time.Minute
	// MaxRehomeAfter is the longest time for which sessions wait for a node that is down.
	MaxRehomeAfter = 24 * time.Hour
)

func (s *state) pauseNode(c *snakepitv1.PauseNode) Outcome {
	if err := s.checkServes(c.GetId(), c.GetIncarnation()); err != nil {
		return refused(err)
	}
	within := c.GetWithin().AsDuration()
	if within < 0 || within > MaxPause {
		return refused(errdefs.New(errdefs.InvalidArguments, "a node can't pause for %s, only for up to %s", within, MaxPause))
	}
	m := *s.nodes[c.GetId()]
	switch {
	case within > 0:
		m.Status, m.Pause = StatusPausing, within
	case m.Status == StatusPausing:
		m.Status, m.Pause = StatusUp, 0
	}
	return s.putNode(m)
}

func (s *state) setRehomeAfter(c *snakepitv1.SetRehomeAfter, at position) Outcome {
	if err := at.checkTerm(c.GetTerm()); err != nil {
		return refused(err)
	}
	if err := s.checkServes(c.GetId(), c.GetIncarnation()); err != nil {
		return refused(err)
	}
	m := *s.nodes[c.GetId()]
	m.RehomeAfter = c.GetAfter().AsDuration()
	return s.putNode(m)
}

// returnSessions gives a node that registers anew the sessions that no other node can have
// owned meanwhile: all that it owned when it paused, and its local sessions in any case. It
// happens within the registration, so that they are never without an owner, and they keep
// their epochs. was is the node's former row.
func (s *state) returnSessions(was *Member, now Owner) {
	if was == nil {
		return
	}
	paused := Owner{}
	if was.Status == StatusPausing {
		paused = Owner{Node: was.ID, Incarnation: was.Incarnation}
	}
	for id, known := range s.sessions {
		if known.Owner.Node != now.Node {
			continue
		}
		if known.Owner != paused && !known.local() {
			continue
		}
		row := *known
		row.Owner = now
		s.sessions[id] = &row
		s.watch.noteOwner(id, known.Owner, now)
	}
}

// keepProcesses moves a start's records of processes to the start's new incarnation.
func (s *state) keepProcesses(was *Member, now Member) {
	if was == nil || was.Nonce == "" || was.Nonce != now.Nonce {
		return
	}
	for worker, p := range s.processes {
		if p.Owner == (Owner{Node: was.ID, Incarnation: was.Incarnation}) {
			kept := *p
			kept.Owner.Incarnation = now.Incarnation
			s.processes[worker] = &kept
		}
	}
}

// local reports whether the session never leaves its node while that node is a member.
func (r *Session) local() bool { return r.Availability == driver.AvailabilityLocal }

// checkLocal refuses to give a local session to another node.
func (s *state) checkLocal(known *Session, to Owner) *errdefs.Error {
	row := s.nodes[known.Owner.Node]
	if !known.local() || to.Node == known.Owner.Node || row == nil || row.Status == StatusLeft {
		return nil
	}
	return errdefs.New(errdefs.Conflict, "session %q stays on node %q", names.Cut(string(known.ID)), row.ID)
}
