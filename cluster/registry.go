package cluster

import (
	"context"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/overdue"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// OpenSession implements driver.Registry. The session is on disk when it returns, and this node owns
// it, unless it was there already. Among several nodes it fails with fenced while this node has no
// lease.
func (n *Node) OpenSession(ctx context.Context, s driver.Session) (driver.Session, error) {
	if err := validateSession(s); err != nil {
		return driver.Session{}, err
	}
	if s.Availability == driver.AvailabilityStrict {
		s.Availability = "" // the default, which isn't stored
	}
	owner, err := n.ownerUnderLease()
	if err != nil {
		return driver.Session{}, err
	}
	o, err := n.propose(ctx, fsm.ReopenSession(s, owner, n.sessionLimit(ctx)))
	if err != nil {
		return driver.Session{}, err
	}
	return n.callerCopy(o.Session), nil
}

// sessionLimit is the limit for a command that opens a session. The expired sessions of this node don't count.
func (n *Node) sessionLimit(ctx context.Context) int {
	return min(overdue.Raise(ctx, n.cfg.MaxSessions), mostSessions)
}

// Session implements driver.Registry. It's read from memory.
func (n *Node) Session(ctx context.Context, id driver.SessionID) (driver.Session, error) {
	if err := n.check(ctx); err != nil {
		return driver.Session{}, err
	}
	s, err := n.machine.Session(id)
	if err != nil {
		return driver.Session{}, err
	}
	return n.callerCopy(s), nil
}

// BindSession implements driver.Registry. The new home is on disk when it returns.
func (n *Node) BindSession(ctx context.Context, id driver.SessionID, home driver.WorkerID, from uint64) (driver.Session, error) {
	if err := validateSession(driver.Session{ID: id, Home: home}); err != nil {
		return driver.Session{}, err
	}
	o, err := n.propose(ctx, fsm.BindSession(id, home, from))
	if err != nil {
		return driver.Session{}, err
	}
	return n.callerCopy(o.Session), nil
}

// CloseSession implements driver.Registry. Among several nodes, a session that has moved
// meanwhile doesn't expire: the error is conflict.
func (n *Node) CloseSession(ctx context.Context, id driver.SessionID, expired bool) error {
	if err := validateSession(driver.Session{ID: id}); err != nil {
		return err
	}
	from := uint64(0)
	if expired && n.membership != nil {
		row, missing := n.machine.Session(id)
		if missing != nil {
			return nil //nolint:nilerr // there's nothing to close
		}
		from = row.Epoch
	}
	_, err := n.propose(ctx, fsm.ForgetSession(id, expired, from))
	return err
}

// Sessions implements driver.Registry. They are read from memory.
func (n *Node) Sessions(ctx context.Context) ([]driver.Session, error) {
	if err := n.check(ctx); err != nil {
		return nil, err
	}
	rows := n.machine.Sessions()
	slices.SortFunc(rows, func(a, b *fsm.Session) int { return strings.Compare(string(a.ID), string(b.ID)) })
	all := make([]driver.Session, 0, len(rows))
	for _, s := range rows {
		all = append(all, n.callerCopy(s))
	}
	return all, nil
}

// ClaimProcess implements driver.ProcessRegistry. The record is on disk when it returns.
func (n *Node) ClaimProcess(ctx context.Context, p driver.ProcessRecord) (driver.ProcessRecord, error) {
	if err := p.Validate(); err != nil {
		return driver.ProcessRecord{}, err
	}
	p.Owner = n.processOwner()
	p.Unverified = false
	o, err := n.propose(ctx, fsm.ClaimProcess(p))
	if err != nil {
		return driver.ProcessRecord{}, err
	}
	return *o.Process, nil
}

// processOwner returns the owner that goes into the records of this node's processes.
func (n *Node) processOwner() driver.Owner {
	if n.membership == nil {
		return driver.Owner{}
	}
	self, _ := n.Self()
	return self
}

// ReleaseProcess implements driver.ProcessRegistry. Only a node on the same machine can
// know that another node's process is gone: from elsewhere the error is conflict.
func (n *Node) ReleaseProcess(ctx context.Context, worker driver.WorkerID) error {
	if err := names.CheckID("worker", string(worker)); err != nil {
		return err
	}
	p := n.machine.Process(worker)
	ofOtherNode := p != nil && p.Owner.Node != "" && p.Owner.Node != n.ID()
	if n.membership != nil && ofOtherNode && !p.Machine.Same(n.cfg.Machine) {
		return errdefs.New(errdefs.Conflict, "worker %q is on another machine, and its process can't be known to be gone", names.Cut(string(worker)))
	}
	_, err := n.propose(ctx, fsm.ReleaseProcess(worker))
	return err
}

// Processes implements driver.ProcessRegistry. They are read from memory.
func (n *Node) Processes(ctx context.Context) ([]driver.ProcessRecord, error) {
	if err := n.check(ctx); err != nil {
		return nil, err
	}
	all := n.machine.Processes()
	sortByWorker(all)
	return all, nil
}

func sortByWorker(all []driver.ProcessRecord) {
	slices.SortFunc(all, func(a, b driver.ProcessRecord) int { return strings.Compare(string(a.Worker), string(b.Worker)) })
}

// propose has a command run, and waits until this node has applied it; the proposer can't wait for
// that, since it has the next entry to send. The error is a copy that belongs to the caller, since the
// outcome itself is shared with the memory of outcomes.
func (n *Node) propose(ctx context.Context, c *snakepitv1.RegistryCommand) (fsm.Outcome, error) {
	if err := n.check(ctx); err != nil {
		return fsm.Outcome{}, err
	}
	if err := n.checkRules(c); err != nil {
		return fsm.Outcome{}, err
	}
	o, err := n.proposer.propose(ctx, c)
	if err == nil && n.membership != nil {
		err = n.awaitApplied(ctx, o.Index)
	}
	if err != nil {
		return fsm.Outcome{}, err
	}
	if o.Err != nil {
		own := *o.Err
		return fsm.Outcome{}, &own
	}
	return o, nil
}

// ownerUnderLease is this node as the owner of a new session. It fails without a lease.
func (n *Node) ownerUnderLease() (driver.Owner, error) {
	if n.membership == nil {
		return driver.Owner{}, nil
	}
	l := n.Lease()
	if !l.Valid(n.cfg.Clock.Now()) {
		e := errdefs.New(errdefs.Fenced, "this node has no lease, and so owns no sessions")
		e.Hint = "it gets one once it reaches a leader"
		return driver.Owner{}, e
	}
	return driver.Owner{Node: n.ID(), Incarnation: l.Incarnation}, nil
}

func validateSession(s driver.Session) error {
	if err := names.CheckID("session", string(s.ID)); err != nil {
		return err
	}
	for _, name := range []string{s.Pool, string(s.Home)} {
		if len(name) > names.MaxID || !utf8.ValidString(name) {
			return errdefs.New(errdefs.InvalidArguments, "session %q has a name of %d bytes, which isn't at most %d bytes of UTF-8",
				names.Cut(string(s.ID)), len(name), names.MaxID)
		}
	}
	if err := names.CheckMetadata(s.Metadata); err != nil {
		return err
	}
	if err := s.Affinity.Validate(); err != nil {
		return err
	}
	return s.Availability.Validate()
}

// callerCopy returns a copy of a session that the caller may change. A sole host owns all sessions,
// also the sessions that another node owned before.
func (n *Node) callerCopy(s *fsm.Session) driver.Session {
	c := s.Session
	c.Metadata = maps.Clone(c.Metadata)
	if n.membership == nil {
		c.Owner = driver.Owner{}
	}
	return c
}

// Unverified lists the processes on a machine that belonged to a node's start that is gone,
// sorted by worker. Only a node on that machine can find out what became of them, and says
// so by [Node.ReleaseProcess]. They are read from memory.
func (n *Node) Unverified(on driver.MachineID) []driver.ProcessRecord {
	all := n.machine.Unverified(on)
	sortByWorker(all)
	return all
}
