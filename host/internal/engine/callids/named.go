package callids

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Caller is a named call, or a request for a result, as it arrives.
type Caller struct {
	Request  driver.Request
	Deadline time.Time
	// Whole bounds the reading, and gives its values to the run.
	Whole context.Context //nolint:containedctx // the context of Open ends earlier
	// FromPeer says that another node has sent the request.
	FromPeer bool
	// Digest is what the first call must be like; zero: anything. Open sets it for a named call.
	Digest uint64
	// Start runs a named call whose id is new, and blocks until a worker has it. ctx bounds the run.
	Start func(ctx context.Context, run Detached) (Run, error)
}

// lookup is one caller's way to the call with its id.
type lookup struct {
	*Table
	Caller

	op      calls.Op
	key     replicated.ClaimKey
	held    uint64      // the ticket that a majority has last named; this node may not have heard of it yet
	claimed bool        // the id is claimed before its call runs
	isLost  func() bool // reports whether the caller has left without a cancel

	// These are set only for a named call.
	inPool     bool // its tool is a pool's
	idempotent bool

	movedTicket uint64 // of the claim that calls.TakeJob replaces
}

// Open joins the call that has the caller's id, on whichever node that is. A named call with a new id is
// claimed and started first. Open blocks until then, and while a worker of the last host or a node that is
// away may have the id. ctx bounds that.
func (t *Table) Open(ctx context.Context, c Caller) (Reading, error) {
	l := &lookup{Table: t, Caller: c, op: calls.OpOf(&c.Request), key: replicated.ClaimKeyOf(c.Request.CallID), claimed: t.Claims(ctx, c.Request)}
	l.isLost = func() bool { return callerloss.IsLost(ctx) }
	if l.op == calls.ExpectJobs || l.op == calls.ExpectNoJobs {
		return l.takeAnnouncement(), nil
	}
	if l.op == calls.TakeJob {
		l.Request, l.movedTicket = calls.MovedJob(c.Request)
	}
	if l.op.MayRun() || (c.Request.ResumedNamed && !l.isSearch()) {
		meant := c.Request
		meant.Tool = calls.MeantTool(&c.Request)
		l.Digest = digest(meant)
	}
	if _, err := t.Has(ctx, c.Request.CallID); err != nil {
		return Reading{}, err
	}
	if reading, err := l.readHere(); reading.Running != nil || err != nil {
		return reading, err
	}
	if !l.op.MayRun() {
		return l.findResult(ctx)
	}
	if c.Request.Skip > 0 {
		return l.followBegun(ctx)
	}
	if err := l.refuseUnclaimedRepeat(ctx); err != nil {
		return Reading{}, err
	}
	l.inPool, l.idempotent = t.engine.Describe(ctx, c.Request)
	return l.runOrFollow(ctx)
}

// runOrFollow runs the call if its id is free, and otherwise reads the call that holds the id.
func (l *lookup) runOrFollow(ctx context.Context) (Reading, error) {
	replaces := l.movedTicket
	for {
		began := time.Now()
		a, err := l.admit(ctx, replaces)
		switch {
		case a.run != nil && l.op == calls.TakeJob:
			return l.takeMovedJob(a), nil //nolint:contextcheck // a job outlives its caller
		case a.run != nil && l.op == calls.StartJob:
			return l.startJob(a) //nolint:contextcheck // a job outlives its caller
		case a.run != nil:
			return l.start(ctx, a, time.Since(began))
		case !a.held.Exists():
			return a.reading, err
		}
		reading, err := l.follow(ctx, a.held)
		isLost := errdefs.ReasonOf(err) == errdefs.OutcomeUnknown
		switch {
		case errors.Is(err, errClaimChanged):
		case isLost && l.differsFrom(a.held.Digest):
			return Reading{}, errOtherCall()
		case isLost && l.idempotent:
			replaces = a.held.Ticket
		default:
			return reading, err
		}
	}
}

// admission is what has become of a caller's bid for its id.
type admission struct {
	reading Reading          // of this host's call with the id
	run     *namedRun        // that call, if it's new
	held    replicated.Claim // if this host has no such call: the claim that stands in the way
}

// admit claims the id and gives it an entry, in one step for all who hold the id's lock. So an id that
// this host has claimed and doesn't know is unused.
func (l *lookup) admit(ctx context.Context, replaces uint64) (a admission, err error) {
	unlock, err := l.lock(ctx, l.key)
	if err != nil {
		return a, err
	}
	defer unlock()
	a.reading, err = l.readHere()
	if a.reading.Running != nil || err != nil {
		return a, err
	}
	claim, granted, err := l.claim(ctx, replaces)
	if !granted {
		return admission{held: claim}, err
	}
	if leaving := l.movingRun(l.Request.CallID); leaving != nil { // The job's session has come back.
		leaving.leave()
	}
	return l.addRun(claim.Ticket)
}

// refuseUnclaimedRepeat looks for a session's id on the other nodes, while they may have ids from before
// all of them claimed ids. Such a node can't compare the arguments for a session that has left it.
func (l *lookup) refuseUnclaimedRepeat(ctx context.Context) error {
	r := l.Request
	if r.Session == "" || l.op == calls.TakeJob || l.cfg.Nodes == nil || l.cfg.Claims == nil || l.ClaimsSuffice() || l.engine.IsLocal(ctx, r) {
		return nil
	}
	node := l.cfg.Nodes.Find(ctx, r.CallID)
	if node == "" {
		return nil
	}
	if claim, err := l.readClaim(ctx); claim.Exists() || err != nil {
		return err
	}
	e := unknown("node %s has a call with this id from before the cluster's upgrade", l.label(node))
	e.Hint = "`snakepit result ID` fetches that call's result"
	return e
}
