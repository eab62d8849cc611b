package callids

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxRun is for how long the claim of a call that has no end in sight is made.
	maxRun = 30 * 24 * time.Hour
	// answerMargin is how long before its deadline a caller is told why its call can't be answered.
	answerMargin = 50 * time.Millisecond
	// releaseWait is how long a refusal is held back until its id is free for all nodes.
	releaseWait = time.Second
)

// Claims reports whether a request's id is claimed before its call runs.
func (t *Table) Claims(ctx context.Context, r driver.Request) bool {
	return t.cfg.Claims != nil && !t.engine.IsLocal(ctx, r)
}

// ClaimsSuffice reports whether the registry knows of every id that another node may have.
func (t *Table) ClaimsSuffice() bool {
	if since := t.allClaimSince.Load(); since != nil && time.Since(*since) > t.cfg.ResultTTL {
		return true // the claims' own clock stands still while there are none
	}
	return t.cfg.Claims != nil && t.cfg.Claims.Covers(t.cfg.ResultTTL)
}

func (t *Table) knownClaim(key replicated.ClaimKey) replicated.Claim {
	if t.cfg.Claims == nil {
		return replicated.Claim{}
	}
	return t.cfg.Claims.Find(key)
}

// claim gets the right to run the call, or the claim that stands in the way. The right has no ticket
// if nothing was written.
func (l *lookup) claim(ctx context.Context, replaces uint64) (c replicated.Claim, granted bool, err error) {
	if l.claimed {
		c, granted, err = l.writeClaim(ctx, replaces)
		if !errors.Is(err, replicated.ErrUnrecorded) {
			return c, granted, err
		}
	}
	c = l.knownClaim(l.key)
	if c.Exists() && c.Ticket != replaces && !l.isUnused(c) {
		return c, false, nil
	}
	if l.kept.Len()+int(l.runCount.Load()) >= l.cfg.MaxIDs {
		return replicated.Claim{}, false, replicated.TooManyClaims(l.cfg.MaxIDs)
	}
	return replicated.Claim{}, true, nil
}

func (l *lookup) writeClaim(ctx context.Context, replaces uint64) (c replicated.Claim, granted bool, err error) {
	r := replicated.ClaimRequest{Key: l.key, Digest: l.Digest, Replaces: replaces, Limit: l.cfg.MaxIDs}
	r.Life = l.claimLife(l.Deadline)
	if l.inPool {
		r.Digest |= onWorker
	}
	if err := l.awaitMajority(ctx); err != nil {
		return c, false, err
	}
	c, granted, err = l.cfg.Claims.Claim(ctx, r)
	switch {
	case errdefs.FromContext(err):
		err = errdefs.Ended(ctx, "while the call's id was claimed; this request has run nothing")
	case errdefs.ReasonOf(err) == errdefs.NoQuorum:
		err = l.noQuorum(ctx)
	}
	return c, granted, err
}

// claimLife is how long a claim lasts if its call's end is never written.
func (t *Table) claimLife(deadline time.Time) time.Duration {
	return min(time.Until(deadline), maxRun) + t.cfg.DeadlineMargin + t.cfg.ResultTTL
}

// AwaitMajority fails with no_quorum if no id can be claimed soon.
func (t *Table) AwaitMajority(ctx context.Context, r driver.Request, deadline time.Time) error {
	l := lookup{Table: t, Caller: Caller{Request: r, Deadline: deadline}}
	return l.awaitMajority(ctx)
}

// awaitMajority waits for the node's lease, which shows that a majority answers.
func (l *lookup) awaitMajority(ctx context.Context) error {
	for end := time.Now().Add(l.cfg.QuorumWait); l.sessions.LeaseLost(); {
		isLongGone := l.Request.OtherNodes && l.sessions.WithoutLease() >= l.cfg.QuorumWait
		if isLongGone || !l.pause(ctx, end) {
			return l.noQuorum(ctx)
		}
	}
	return nil
}

// pause waits before the next look. It reports false at end, and shortly before the caller's deadline.
func (l *lookup) pause(ctx context.Context, end time.Time) bool {
	left := min(time.Until(end), time.Until(l.Deadline)-answerMargin)
	return left > 0 && !pool.IsDone(l.engine.Stopping) && sleep.For(ctx, min(left, recheckAfter))
}

func (l *lookup) noQuorum(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return errdefs.Ended(ctx, "while no majority of the nodes answered")
	}
	e := errdefs.New(errdefs.NoQuorum, "a call with an id needs a majority of the nodes, and this node reaches none; this request has run nothing")
	e.Hint = "repeat it with the same id, later or at another node; calls without an id and a session go on"
	return e
}

// readClaim returns the id's claim as a majority has it.
func (l *lookup) readClaim(ctx context.Context) (replicated.Claim, error) {
	if err := l.awaitMajority(ctx); err != nil {
		return replicated.Claim{}, err
	}
	bounded, cancel := context.WithTimeout(ctx, l.cfg.QuorumWait)
	defer cancel()
	c, err := l.cfg.Claims.Read(bounded, l.key)
	if err != nil {
		return replicated.Claim{}, l.noQuorum(ctx)
	}
	return c, nil
}

// isUnused reports whether a claim is this node's, and protects nothing: its call never began, or its
// result has expired. The id's lock is held, and the table doesn't have the id.
func (l *lookup) isUnused(c replicated.Claim) bool {
	self := l.cfg.Claims.Self()
	if c.Holder == self {
		return c.Digest != reservedDigest
	}
	return c.Holder.SharesClock(self) && c.Digest&onWorker != 0 && l.horizon.neverBegan(l.key, claimedAt(c))
}

// claimedAt is on the clock of the claim's holder.
func claimedAt(c replicated.Claim) time.Time {
	return time.Unix(0, int64(c.Ticket)) //nolint:gosec // it was made of such a number
}

// readOrRelease joins this host's call with the id. If there is none, it releases an unused claim.
func (l *lookup) readOrRelease(ctx context.Context, c replicated.Claim) (Reading, error) {
	unlock, err := l.lock(ctx, l.key)
	if err != nil {
		return Reading{}, err
	}
	defer unlock()
	l.held = c.Ticket
	reading, err := l.readHere()
	if reading.Running != nil || err != nil || !c.Exists() || !l.isUnused(c) {
		return reading, err
	}
	err = l.cfg.Claims.Release(ctx, l.key, c.Ticket)
	if err != nil && errdefs.ReasonOf(err) != errdefs.DiskFull {
		err = l.noQuorum(ctx)
	}
	return Reading{}, err
}

// lock waits until no other caller decides about an id.
func (t *Table) lock(ctx context.Context, key replicated.ClaimKey) (unlock func(), err error) {
	mine := make(chan struct{})
	for {
		found, isTaken := t.locks.LoadOrStore(key, mine)
		if !isTaken {
			return func() {
				t.locks.Delete(key)
				close(mine)
			}, nil
		}
		other, _ := found.(chan struct{})
		select {
		case <-other:
		case <-ctx.Done():
			return nil, errdefs.Ended(ctx, "while another caller claimed the id")
		}
	}
}
