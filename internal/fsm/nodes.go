package fsm

import (
	"cmp"
	"time"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// MaxNodes is how many nodes may be recorded, including nodes that have left.
const MaxNodes = 64

// MaxLeaseLength is the longest lease that a node gets in a cluster of several nodes.
const MaxLeaseLength = 16 * time.Second

func (s *state) registerNode(c *snakepitv1.RegisterNode, at position) Outcome {
	if err := at.checkTerm(c.GetTerm()); err != nil {
		return refused(err)
	}
	m := MemberFromWire(c.GetNode())
	known := s.nodes[m.ID]
	switch {
	case known != nil && known.Status == StatusLeft:
		return refused(NodeRemoved(m.ID))
	case known == nil && len(s.nodes) >= MaxNodes:
		e := errdefs.New(errdefs.QueueFull, "%d nodes are known already", MaxNodes)
		e.Hint = "forget those that have left"
		return refused(e)
	case m.MaxVersion < s.level() || m.MinVersion > s.level():
		return refused(WrongLevel(m.ID, m.MinVersion, m.MaxVersion, s.level()))
	}
	if known != nil && known.Serves() {
		s.lostNodes[m.ID] = known.Incarnation
	}
	m.Status, m.Pause = StatusUp, 0
	m.Incarnation = at.epoch
	if known != nil {
		m.LeaseLength = max(m.LeaseLength, known.LeaseLength) // the former start may still have its lease
	}
	if known != nil && (known.Nonce == "" || known.Nonce != m.Nonce) {
		s.withdrawOffer(m.ID) // a new start may have other workers, so it offers its tools anew
	}
	s.returnSessions(known, Owner{Node: m.ID, Incarnation: m.Incarnation})
	s.keepProcesses(known, m)
	return s.putNode(m)
}

func (s *state) setNodeStatus(c *snakepitv1.SetNodeStatus, at position) Outcome {
	if err := at.checkTerm(c.GetTerm()); err != nil {
		return refused(err)
	}
	known := s.nodes[c.GetId()]
	to := statusFromWire(c.GetStatus())
	switch {
	case known == nil:
		return refused(UnknownNode(c.GetId()))
	case known.Incarnation != c.GetIncarnation():
		return refused(errdefs.New(errdefs.Conflict, "node %q is at incarnation %d, not %d", names.Cut(c.GetId()), known.Incarnation, c.GetIncarnation()))
	case known.Status == StatusLeft:
		return refused(NodeRemoved(known.ID))
	case to == "", to == StatusPausing, to == StatusUp && known.Status == StatusDown:
		return refused(errdefs.New(errdefs.Conflict, "node %q is %s, and can't become %q without being registered", names.Cut(c.GetId()), known.Status, to))
	}
	if to == StatusLeft {
		s.withdrawOffer(known.ID)
	}
	m := *known
	stopsServing := to == StatusDown || to == StatusLeft
	if m.Serves() && stopsServing {
		s.lostNodes[m.ID] = m.Incarnation
	}
	m.Status, m.Pause = to, 0
	return s.putNode(m)
}

func (s *state) setLeaseLength(c *snakepitv1.SetLeaseLength, at position) Outcome {
	if err := at.checkTerm(c.GetTerm()); err != nil {
		return refused(err)
	}
	if err := s.checkServes(c.GetId(), c.GetIncarnation()); err != nil {
		return refused(err)
	}
	m := *s.nodes[c.GetId()]
	m.LeaseLength = c.GetLength().AsDuration()
	if m.LeaseLength <= 0 || m.LeaseLength > MaxLeaseLength {
		return refused(errdefs.New(errdefs.InvalidArguments, "a lease can't last %s, only up to %s", m.LeaseLength, MaxLeaseLength))
	}
	return s.putNode(m)
}

func (s *state) forgetNode(c *snakepitv1.ForgetNode) Outcome {
	known := s.nodes[c.GetId()]
	if known != nil && known.Serves() {
		return refused(errdefs.New(errdefs.Conflict, "node %q is %s", names.Cut(c.GetId()), known.Status))
	}
	if known != nil {
		s.watch.noteEvent(Event{Kind: NodeForgotten, Node: known.ID, Name: known.Name})
	}
	s.watch.forgetStop(c.GetId())
	delete(s.nodes, c.GetId())
	delete(s.lostNodes, c.GetId())
	s.withdrawOffer(c.GetId())
	s.forgetProcesses(c.GetId())
	s.catalogue++
	s.watch.noteNodes()
	return Outcome{}
}

func (s *state) setFeatureLevel(c *snakepitv1.SetFeatureLevel, at position) Outcome {
	if err := at.checkTerm(c.GetTerm()); err != nil {
		return refused(err)
	}
	for _, m := range s.nodes {
		if m.Status != StatusLeft && m.MaxVersion < c.GetLevel() {
			return refused(errdefs.New(errdefs.VersionMismatch, "not all nodes know version %d of the registry's rules", c.GetLevel()))
		}
	}
	beginsClaims := s.raised != 0 && s.raised < replicated.RecordRules && c.GetLevel() >= replicated.RecordRules
	if beginsClaims && len(s.nodes) > 1 {
		s.claims.MarkMigrated()
	}
	s.raised = max(s.raised, c.GetLevel())
	if s.cluster == "" {
		s.cluster = c.GetCluster()
	}
	return Outcome{}
}

func (s *state) putNode(m Member) Outcome {
	s.watch.noteStart(m)
	s.noteStatus(s.nodes[m.ID], &m)
	s.nodes[m.ID] = &m
	s.catalogue++
	s.watch.noteNodes()
	return Outcome{Node: &m}
}

// level is the version of the rules that all nodes know.
func (s *state) level() uint32 { return max(1, s.raised) }

// checkOwner refuses an owner that isn't up, or isn't any more. A host that is no node has
// the empty owner, which is never checked.
func (s *state) checkOwner(o Owner) *errdefs.Error {
	known := s.nodes[o.Node]
	if known != nil && known.Incarnation == o.Incarnation && known.Status == StatusUp {
		return nil
	}
	return errdefs.New(errdefs.Fenced, "node %q under incarnation %d may own nothing", names.Cut(o.Node), o.Incarnation)
}

// UnknownNode refuses the id of a node that isn't recorded.
func UnknownNode(id string) *errdefs.Error {
	return errdefs.New(errdefs.InvalidArguments, "no node %q", names.Cut(id))
}

// NodeRemoved refuses a node that has left the cluster for good.
func NodeRemoved(id string) *errdefs.Error {
	e := errdefs.New(errdefs.NodeRemoved, "node %q was removed from the cluster", names.Cut(id))
	e.Hint = "move its directory away, and let it join as a new one; if a new node of the same name has replaced it, give it another name too"
	return e
}

// WrongLevel refuses a node that doesn't know the rules that the cluster has agreed upon.
func WrongLevel(id string, from, to, level uint32) *errdefs.Error {
	e := errdefs.New(errdefs.VersionMismatch, "node %q knows versions %d to %d of the registry's rules, and the cluster is at %d", names.Cut(id), from, to, level)
	e.Hint = "start a program of the cluster's version there"
	return e
}

// CheckProgram fails with version_mismatch if a node's program is too old to run beside this one.
func (m *Member) CheckProgram() error {
	if m.MaxVersion >= replicated.OldestLiveRules {
		return nil
	}
	e := errdefs.New(errdefs.VersionMismatch, "node %q runs a program that is too old for a cluster with this version", names.Cut(cmp.Or(m.Name, m.ID)))
	e.Hint = "upgrade all nodes to version 1.2 first, or stop them all and start them with the new version"
	return e
}

// SessionsByNode counts the sessions of each node.
func (m *Machine) SessionsByNode() map[string]uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := map[string]uint64{}
	for _, s := range m.state.sessions {
		all[s.Owner.Node]++
	}
	return all
}
