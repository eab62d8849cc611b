package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// Ownership is the relation of this node to a session.
type Ownership int

// The relations of this node to a session.
const (
	OwnedHere      Ownership = iota // this start of this node owns it and has a lease
	LeaseExpired                    // this start of this node owns it, but has no lease
	PreviousStart                   // an earlier start of this node owned it; this start or another node will own it
	OwnedElsewhere                  // another node owns it
)

// Owners tells which node owns which session, as far as this node knows. A nil Owners is
// that of the only node, which owns all sessions.
type Owners struct {
	driver.OwnerRegistry

	registry driver.Registry
}

// NewOwners returns nil for the registry of a single node.
func NewOwners(r driver.Registry) *Owners {
	several, ok := r.(driver.OwnerRegistry)
	if !ok {
		return nil
	}
	return &Owners{several, r}
}

// Of is this node's relation to a session with this owner. It reads memory alone. The zero
// Owner is that of a session from a backup, or from before the node had others beside it. It counts
// as owned here, but [Table.Owns] lets none of its calls run.
func (o *Owners) Of(owner driver.Owner) Ownership {
	self, holds := o.Self()
	switch {
	case owner == (driver.Owner{}), owner == self && holds:
		return OwnedHere
	case owner == self:
		return LeaseExpired
	case owner.Node == self.Node:
		return PreviousStart
	}
	return OwnedElsewhere
}

// Find returns the owner and the epoch of a session. On a node that has found no majority
// since it started it fails with fenced, as on a node without a lease, so that calls of
// sessions wait.
func (o *Owners) Find(ctx context.Context, id driver.SessionID) (owner driver.Owner, epoch uint64, err error) {
	owner, epoch, err = o.Owner(ctx, id)
	if errdefs.ReasonOf(err) == errdefs.NoQuorum {
		err = errdefs.Wrap(errdefs.Fenced, err, "this node has found no majority of the others since it started")
	}
	return owner, epoch, err
}

// Refuse is the error of a call that this node can't run; nil: it can.
func (o Ownership) Refuse(id driver.SessionID, owner driver.Owner) error {
	var e *errdefs.Error
	switch o {
	case OwnedHere:
		return nil
	case LeaseExpired:
		return driver.NoLease()
	case PreviousStart:
		e = errdefs.Wrap(errdefs.SessionMoved, driver.ErrOwnedElsewhere, "session %q was left by an earlier start of node %s", names.Cut(string(id)), owner.Node)
	case OwnedElsewhere:
		e = errdefs.Wrap(errdefs.SessionMoved, driver.ErrOwnedElsewhere, "session %q isn't this node's", names.Cut(string(id)))
		e.Hint = "ask node " + owner.Node
	}
	return e
}

// wasOwnedHere reports whether this node owned the session and may not own it any more.
func (o Ownership) wasOwnedHere() bool { return o == LeaseExpired || o == PreviousStart }

// OfSession is Of, except that a local session of this node is owned here without a lease.
// Only when Of finds that the lease doesn't hold is the session's record read for that, so
// that other calls pay nothing.
func (o *Owners) OfSession(ctx context.Context, id driver.SessionID, owner driver.Owner) Ownership {
	ownership := o.Of(owner)
	if !ownership.wasOwnedHere() {
		return ownership
	}
	if record, err := o.registry.Session(ctx, id); err == nil && record.Local() {
		return OwnedHere
	}
	return ownership
}

const (
	// catchUpWait is how long a forwarded call waits for this node to learn the epoch that
	// the sending node knows already. Without the wait a node that lags would refuse a
	// session of its own with session_moved.
	catchUpWait  = 500 * time.Millisecond
	catchUpEvery = 10 * time.Millisecond
)

// admits is [Table.Admits].
func (o *Owners) admits(ctx context.Context, id driver.SessionID, epoch uint64) error {
	if o == nil || id == "" {
		return nil
	}
	for until := time.Now().Add(catchUpWait); ; {
		owner, known, err := o.Find(ctx, id)
		behind := known < epoch
		free := MayOpen(&driver.Request{}, err)
		switch {
		case behind && time.Now().Before(until):
		case behind && free:
			return errdefs.Wrap(errdefs.SessionMoved, driver.ErrOwnedElsewhere, "this node knows no session %q", names.Cut(string(id)))
		case free:
			return nil // the session may be opened here
		case err != nil:
			return err
		default:
			return o.OfSession(ctx, id, owner).Refuse(id, owner)
		}
		if !sleep.For(ctx, catchUpEvery) {
			return errdefs.Ended(ctx, "while the node waited to hear of the session")
		}
	}
}

// leaseLost is [Table.LeaseLost].
func (o *Owners) leaseLost() bool {
	if o == nil {
		return false
	}
	_, holds := o.Self()
	return !holds
}

// ownedElsewhere is [Table.OwnsElsewhere].
func (o *Owners) ownedElsewhere(owner driver.Owner) bool {
	if o == nil {
		return false
	}
	ownership := o.Of(owner)
	return ownership == PreviousStart || ownership == OwnedElsewhere
}

// isOwnedHere reports whether this node owns a session, with a lease or without, by what
// the registry knows now. An OwnerChange may be older than that.
func (o *Owners) isOwnedHere(id driver.SessionID) bool {
	if o == nil {
		return false
	}
	owner, _, err := o.Owner(context.Background(), id)
	ownership := o.OfSession(context.Background(), id, owner)
	return err == nil && (ownership == OwnedHere || ownership == LeaseExpired)
}

// AwaitCurrentRegistry waits until this node knows every write that was acknowledged on any
// node. An operator may name a session that was opened elsewhere just before, and such
// requests are too rare for the wait to matter.
func (l *Lifecycle) AwaitCurrentRegistry(ctx context.Context) error {
	const catchUpWait = 2 * time.Second
	r := l.can.Current
	if r == nil {
		return nil
	}
	bounded, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	err := r.Consistent(bounded)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		return errdefs.Wrap(errdefs.NoQuorum, err, "this node couldn't catch up with a majority of the others in time")
	}
	return err
}
