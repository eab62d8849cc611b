package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxCloseHooks is the number of close hooks that run at once.
	maxCloseHooks = 32
	// moveHookWait is the limit for close hooks that no call waits for.
	moveHookWait = 30 * time.Second
	// expiredHookWait is how long the close hook of an expired session waits for a slot of a busy home.
	expiredHookWait = 90 * time.Second
	// hookRetry is the pause before a hook that couldn't start for want of a lease or a slot is tried again.
	hookRetry = 250 * time.Millisecond
)

// notifyMoved is Engine.NotifyMoved. No call waits for the hook, so a busy home has moveHookWait.
func (l *Lifecycle) notifyMoved(n *CloseNotice) {
	l.notifyEnded(n, func() { l.runCloseHook(context.Background(), n, moveHookWait) }, func() {})
}

// notifyClosed is Engine.NotifyClosed. The closer doesn't wait, but the next call under the session's id does, for
// CloseHookWait at most. Otherwise the worker could get the new session's open hook first, and apply the close hook
// to the new session.
func (l *Lifecycle) notifyClosed(n *CloseNotice, rest func()) {
	l.notifyEnded(n, func() { l.runCloseHook(context.Background(), n, CloseHookWait) }, rest)
}

// notifyExpired is Engine.NotifyExpired. Usually no call waits for the hook, so it may wait long for a slot. A call that
// needs the session's id cancels ctx.
func (l *Lifecycle) notifyExpired(ctx context.Context, n *CloseNotice, rest func()) {
	l.notifyEnded(n, func() { l.runExpiredHook(ctx, n) }, rest)
}

// notifyEnded runs a close hook in the background, if it's due, and calls rest after it.
func (l *Lifecycle) notifyEnded(n *CloseNotice, hook, rest func()) {
	hasBegun := n.Due() && l.life.Background(func() {
		hook()
		rest()
	})
	if !hasBegun {
		rest()
	}
}

// runCloseHook runs a close hook, if the home has a free slot within timeout, and logs a failure.
func (l *Lifecycle) runCloseHook(ctx context.Context, n *CloseNotice, timeout time.Duration) {
	if _, err := l.tellHome(ctx, n, l.closeHooks, timeout); err != nil {
		l.logNotTold(n.Session, n.Home, err)
	}
}

// runExpiredHook is runCloseHook that asks a busy home for a slot again, for expiredHookWait or until the host stops.
func (l *Lifecycle) runExpiredHook(ctx context.Context, n *CloseNotice) {
	for began := time.Now(); ; {
		hasStarted, err := l.tellHome(ctx, n, l.expiryHooks, moveHookWait)
		if err == nil {
			return
		}
		reason := errdefs.ReasonOf(err)
		isBusy := !hasStarted && (reason == errdefs.QueueTimeout || reason == errdefs.QueueFull || reason == errdefs.Deadline)
		if !isBusy || time.Since(began) >= expiredHookWait || !l.isServing() || !l.life.Sleep(ctx, hookRetry) {
			l.logNotTold(n.Session, n.Home, err)
			return
		}
	}
}

// tellHome runs a close hook, after waiting for one of the limited places for such hooks. timeout bounds the wait and
// the hook together.
func (l *Lifecycle) tellHome(ctx context.Context, n *CloseNotice, among places, timeout time.Duration) (hasStarted bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	hook, err := n.Hook()
	if err != nil {
		return false, err
	}
	if held := n.TakeSlot(); held != nil {
		return true, held.Run(ctx, hook)
	}
	select {
	case among <- struct{}{}:
		defer among.leave()
	case <-ctx.Done():
		return false, errdefs.Ended(ctx, "while the close hooks of other sessions ran")
	case <-l.life.Stopping():
		return false, nil
	}
	r := slotRequest{home: n.Home, session: n.Session, tool: hook.Name, admission: lifetime.WhileDraining, isLast: l.life.WasLeaving()}
	for {
		// A fenced that comes from the worker is final, because the session has a newer epoch.
		hasStarted, err := l.tryCloseHook(ctx, r, hook)
		if hasStarted || errdefs.ReasonOf(err) != errdefs.Fenced || !l.keepsWorkers() || !l.life.Sleep(ctx, hookRetry) {
			return hasStarted, err
		}
	}
}

func (l *Lifecycle) tryCloseHook(ctx context.Context, r slotRequest, hook Hook) (hasStarted bool, err error) {
	s, err := l.acquire(ctx, r)
	if err != nil {
		return false, err
	}
	defer s.release()
	run, err := s.start(ctx, hook.Call(ctx, s.call.ID))
	if err != nil {
		return false, err
	}
	ctx, cancel := s.untilCut(ctx)
	defer cancel()
	_, err = s.finish(ctx, hook.Name, run)
	return true, err
}

// keepsWorkers is false once a stop has begun that ends the workers.
func (l *Lifecycle) keepsWorkers() bool {
	return l.life.Phase() == lifetime.Serving || l.life.IsLeaving()
}

// logNotTold logs that a close hook or a stop hook has failed. No caller gets that error, so the line has the
// level that is shown by default.
func (l *Lifecycle) logNotTold(id driver.SessionID, home *pool.Member, err error) {
	l.log.Error("the end of a session on its worker has failed", "session", id, "worker", home.ID(), "error", err)
}
