package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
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

// Owners tells which node owns which session, as far as this node knows. A nil Owners stands for a single node, which owns
// all sessions.
type Owners struct {
	driver.OwnerRegistry

	registry driver.Registry
}

// NewOwners returns the Owners of a cluster's registry.
func NewOwners(r registry.Registry) *Owners { return &Owners{r, r} }

// Of returns this node's relation to a session with this owner, without any I/O. A session from a backup, or from before
// the node joined a cluster, has the zero Owner. Such a session counts as owned here, but [Table.Owns] lets none of its
// calls run.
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

// Find returns the owner and the epoch of a session. If this node hasn't reached a quorum since it started, Find fails
// with fenced, so that calls of sessions wait as they do on a node without a lease.
func (o *Owners) Find(ctx context.Context, id driver.SessionID) (owner driver.Owner, epoch uint64, err error) {
	owner, epoch, err = o.Owner(ctx, id)
	if errdefs.ReasonOf(err) == errdefs.NoQuorum {
		err = errdefs.Wrap(errdefs.Fenced, err, "this node has found no majority of the others since it started")
	}
	return owner, epoch, err
}

// Refuse returns the error for a call that this node can't run with this ownership, or nil if the node can run the call.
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

// wasOwnedHere reports whether the recorded owner is this node, but with an expired lease or from an earlier start.
func (o Ownership) wasOwnedHere() bool { return o == LeaseExpired || o == PreviousStart }

// OfSession returns the same as Of, except that a local session of this node counts as owned here even without a lease. It
// reads the session's record only if Of finds no valid lease, so other calls pay nothing for the check.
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
	// catchUpWait is how long a forwarded call waits for this node to learn the epoch that the sending node already knows.
	// Without the wait, a lagging node would refuse its own session with session_moved.
	catchUpWait  = 500 * time.Millisecond
	catchUpEvery = 10 * time.Millisecond
)

// admits implements [Table.Admits]. If this node's epoch of the session is behind, it waits up to catchUpWait to catch up.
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

// leaseLost reports whether this node is in a cluster and has no lease.
func (o *Owners) leaseLost() bool {
	if o == nil {
		return false
	}
	_, holds := o.Self()
	return !holds
}

// ownedElsewhere reports whether owner is another node, or an earlier start of this node.
func (o *Owners) ownedElsewhere(owner driver.Owner) bool {
	if o == nil {
		return false
	}
	ownership := o.Of(owner)
	return ownership == PreviousStart || ownership == OwnedElsewhere
}

// isOwnedHere reports whether the registry names this node as a session's owner now, with or without a lease. Callers
// check this because an OwnerChange may be out of date when it arrives.
func (o *Owners) isOwnedHere(id driver.SessionID) bool {
	if o == nil {
		return false
	}
	owner, _, err := o.Owner(context.Background(), id)
	ownership := o.OfSession(context.Background(), id, owner)
	return err == nil && (ownership == OwnedHere || ownership == LeaseExpired)
}

// AwaitCurrentRegistry waits until this node's registry has every write that any node has acknowledged. Operators'
// requests need that, since they may name a session that another node has just opened. Such requests are too rare for the
// wait to matter.
func (l *Lifecycle) AwaitCurrentRegistry(ctx context.Context) error {
	const catchUpWait = 2 * time.Second
	bounded, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	err := l.registry.Consistent(bounded)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		return errdefs.Wrap(errdefs.NoQuorum, err, "this node couldn't catch up with a majority of the others in time")
	}
	return err
}
