package host

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ownerCheckInterval is the time between two checks of an ownerWatchdog.
const ownerCheckInterval = 200 * time.Millisecond

// ownerWatchdog ends a call that was forwarded to a session's owner when that node is down
// and the session belongs to another node. A frozen node breaks no connection and never
// answers, and its results don't count any more, so the caller needn't wait for the
// deadline.
//
// A session that was moved as planned doesn't trigger it, because the old owner is still
// up: the session's calls have ended there, and their results are on the way.
//
// It also ends a call that a node which is cut off from this one hasn't confirmed. A call that is known to run
// there waits for the network.
type ownerWatchdog struct {
	routes  *routes
	session driver.SessionID
	node    string
	sentAt  time.Time
	cancel  context.CancelCauseFunc
	started atomic.Bool
	over    atomic.Bool
	timer   *time.Timer
}

// watchOwner starts an ownerWatchdog. It returns nil for a call without a session, and for
// a call on this node.
func (r *routes) watchOwner(ctx context.Context, cancel context.CancelCauseFunc, id driver.SessionID, node string) *ownerWatchdog {
	if id == "" || node == "" {
		return nil
	}
	w := &ownerWatchdog{routes: r, session: id, node: node, sentAt: time.Now(), cancel: cancel}
	w.timer = time.AfterFunc(time.Hour, func() { w.check(ctx) })
	w.timer.Reset(ownerCheckInterval) // timer is set before check can run
	return w
}

func (w *ownerWatchdog) check(ctx context.Context) {
	if w.isLost(ctx) {
		e := errdefs.New(errdefs.Fenced, "node %s is lost, and the session belongs to another node or will", w.node)
		e.MayHaveRun = true // the reader of the call may get this cause as it is
		w.cancel(e)
		return
	}
	if err := w.checkCut(ctx); err != nil {
		w.cancel(err)
		return
	}
	if !w.over.Load() {
		w.timer.Reset(ownerCheckInterval)
	}
}

// isLost reports whether the session has another owner and the watched node is down. This
// node learns of neither while it's cut off. Then the watched node is lost if it doesn't answer.
func (w *ownerWatchdog) isLost(ctx context.Context) bool {
	owner, _, err := w.routes.owners.Owner(ctx, w.session)
	replaced := err == nil && owner.Node != w.node && !w.routes.serves(w.node)
	if replaced {
		return true
	}
	cutOff := w.routes.host.sessions.WithoutLease() > 0
	return cutOff && !w.routes.reaches(ctx, w.node)
}

// checkCut fails if the call was sent into a cut network. It doesn't wait for a probe, which would delay isLost.
// Its error lacks the cause calls.ErrCutOff, so a call that may be sent again goes through a third node.
func (w *ownerWatchdog) checkCut(ctx context.Context) error {
	if w.started.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupPauseFirst)
	defer cancel()
	err := w.routes.peers.Reach(calls.AboutRequestSentAt(ctx, w.sentAt), w.node)
	if !errors.Is(err, calls.ErrCutOff) {
		return nil
	}
	e := *errdefs.Of(err)
	e.MayHaveRun = true
	return e.Because(nil)
}

// reaches reports whether another node answers, as far as the peers can tell.
func (r *routes) reaches(ctx context.Context, node string) bool {
	return r.peers.Reach(ctx, node) == nil || ctx.Err() != nil
}

// noteStart records that the node has confirmed the call.
func (w *ownerWatchdog) noteStart() {
	if w != nil {
		w.started.Store(true)
	}
}

func (w *ownerWatchdog) stop() {
	if w != nil {
		w.over.Store(true)
		w.timer.Stop()
	}
}
