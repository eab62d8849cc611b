package callids

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// startWait is how long a node may take from its start until it answers for its workers' calls.
const startWait = 5 * time.Second

// errClaimChanged says that an id was freed or claimed anew while its call was looked for.
var errClaimChanged = errors.New("the id's claim has changed")

// follow reads the call that holds a claim. It waits for nodes that are away, for as long as their
// workers may live. Then it fails with outcome_unknown.
func (l *lookup) follow(ctx context.Context, held replicated.Claim) (Reading, error) {
	if held.Digest == reservedDigest {
		return Reading{}, l.refuseReserved(ctx)
	}
	holderWasAway := false
	for end := time.Now().Add(l.cfg.ResumeWait + startWait); ; {
		mayExpire := time.Now().Add(held.Left - time.Second)
		reading, away, err := l.search(ctx, held)
		if reading.Running != nil || err != nil {
			return reading, err
		}
		now, err := l.readClaim(ctx)
		if err != nil {
			return Reading{}, calls.HasBegun(err)
		}
		holderWasAway = holderWasAway || slices.Contains(away, held.Holder.Node)
		isOldEnough := time.Now().After(mayExpire) || time.Since(claimedAt(held)) > l.cfg.ResultTTL // A holder that is back releases an expired id.
		expiredMeanwhile := holderWasAway && !now.Exists() && isOldEnough
		if now.Ticket != held.Ticket && !expiredMeanwhile {
			return Reading{}, errClaimChanged
		}
		if expiredMeanwhile || !l.isWorthWaiting(held, away) || !l.pause(ctx, end) {
			return Reading{}, l.lost(ctx, away)
		}
		held = now
	}
}

// followBegun reads the rest of a stream. It never runs the call, whose first chunks the caller has.
func (l *lookup) followBegun(ctx context.Context) (Reading, error) {
	if !l.claimed {
		return Reading{}, l.lost(ctx, nil)
	}
	held, err := l.readClaim(ctx)
	if err != nil {
		return Reading{}, err
	}
	reading, err := l.follow(ctx, held)
	if errors.Is(err, errClaimChanged) {
		err = l.lost(ctx, nil)
	}
	return reading, err
}

// isWorthWaiting is false for an idempotent call once the cluster has given its node up.
func (l *lookup) isWorthWaiting(held replicated.Claim, away []string) bool {
	if l.idempotent {
		return slices.Contains(away, held.Holder.Node) && l.cfg.Nodes.Serves(held.Holder.Node)
	}
	return len(away) > 0
}

func (l *lookup) lost(ctx context.Context, away []string) error {
	if ctx.Err() != nil {
		return calls.HasBegun(errdefs.Ended(ctx, "while the first call with this id was looked for"))
	}
	if len(away) == 0 {
		return unknown("a call with this id was accepted before, and its result was lost with a host or a worker")
	}
	e := unknown("a call with this id was accepted before, and node %s, which may have its result, doesn't answer", l.label(away[0]))
	e.Hint = "repeat the id when that node is back; it doesn't run again within result_ttl"
	return e
}

func (l *lookup) label(node string) string {
	if l.cfg.Claims == nil {
		return node
	}
	return l.cfg.Claims.Label(node)
}

// search looks for the call here, at the holder of its claim, and then at the other nodes, which may have
// taken the holder's workers or results over. It lists the nodes that didn't answer. held may be empty.
func (l *lookup) search(ctx context.Context, held replicated.Claim) (found Reading, away []string, err error) {
	found, err = l.readOrRelease(ctx, held)
	if found.Running != nil || err != nil || l.cfg.Nodes == nil {
		return found, nil, err
	}
	nodes := l.cfg.Nodes.Members()
	if i := slices.Index(nodes, held.Holder.Node); i > 0 {
		nodes[0], nodes[i] = nodes[i], nodes[0]
	}
	for _, node := range nodes {
		found, err = l.ask(ctx, node, held)
		switch reason := errdefs.ReasonOf(err); {
		case err == nil || reason == errdefs.Conflict:
			return found, nil, err
		case reason != errdefs.CallNotFound:
			away = append(away, node)
		}
	}
	return Reading{}, away, nil
}

// ask reads the call from another node, which compares it with the caller's.
func (l *lookup) ask(ctx context.Context, node string, held replicated.Claim) (Reading, error) {
	r := l.Request
	question := calls.Search(&r, held.Exists())
	patience, stop := context.WithTimeout(ctx, lookupWait)
	defer stop()
	whole, cancel := context.WithCancelCause(l.Whole)
	disarm := context.AfterFunc(patience, func() { cancel(errdefs.New(errdefs.HostUnreachable, "node %s doesn't answer", node)) })
	defer disarm()
	run, place, err := l.cfg.Nodes.Peers.Open(whole, node, driver.Forwarded{Request: question, ID: r.CallID, From: l.cfg.Node, Digest: l.Digest}) //nolint:contextcheck // the reading outlasts ctx
	if err != nil {
		cancel(err)
		return Reading{}, err
	}
	return Reading{Running: run, Tool: r.Tool, Place: place}, nil
}

// findResult answers a request for a result that this host doesn't have.
func (l *lookup) findResult(ctx context.Context) (Reading, error) {
	r := l.Request
	if l.isSearch() {
		return l.answerPeer(ctx)
	}
	isNamed := r.Named || r.ResumedNamed || l.knownClaim(l.key).Exists()
	for l.claimed && isNamed {
		held, err := l.readClaim(ctx)
		if err != nil {
			return Reading{}, err
		}
		if !held.Exists() {
			break
		}
		if reading, err := l.follow(ctx, held); !errors.Is(err, errClaimChanged) {
			return reading, err
		}
	}
	if !isNamed && r.Session != "" { // the call would be with its session
		return Reading{}, l.notFound(ctx, r)
	}
	return l.findUnclaimed(ctx)
}

// findUnclaimed looks for a call that has no claim.
func (l *lookup) findUnclaimed(ctx context.Context) (Reading, error) {
	r := l.Request
	inCluster := l.cfg.Nodes != nil && len(l.cfg.Nodes.Members()) > 0
	if r.ResumedNamed && inCluster && l.claimed && l.ClaimsSuffice() {
		e := l.notFound(ctx, r)
		e.Horizon = l.cfg.ResultTTL // had the call run since then, its id would be claimed
		return Reading{}, e
	}
	reading, away, err := l.search(ctx, replicated.Claim{})
	switch {
	case reading.Running != nil || err != nil:
		return reading, err
	case len(away) > 0 && r.ResumedTool != "": // the client asks again
		return Reading{}, errdefs.New(errdefs.HostUnreachable, "node %s, which may have the call, doesn't answer", l.label(away[0]))
	}
	return Reading{}, l.notFound(ctx, r)
}

// answerPeer answers another node's search. If that node has seen a claim which is this node's and
// unused, the claim is gone when it gets the answer.
func (l *lookup) answerPeer(ctx context.Context) (_ Reading, err error) {
	var held replicated.Claim
	if l.claimed && calls.HasSeenClaim(&l.Request) {
		if held, err = l.readClaim(ctx); err != nil {
			return Reading{}, err
		}
	}
	reading, err := l.readOrRelease(ctx, held)
	if reading.Running == nil && err == nil {
		err = l.notFound(ctx, l.Request)
	}
	return reading, err
}
