package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxCloseHooks is the number of close hooks that run at once.
	maxCloseHooks = 32
	// moveHookWait is the time limit for a close hook that no call waits for, including the hook's wait for a slot.
	moveHookWait = 30 * time.Second
	// expiredHookWait is how long the close hook of an expired session waits for a slot of a busy home.
	expiredHookWait = 90 * time.Second
	// hookRetry is the pause before retrying a hook that couldn't start because there was no lease or no free slot.
	hookRetry = 250 * time.Millisecond
)

// notifyMoved runs the close hook of a moved session in the background (see Engine.NotifyMoved). No call waits for the
// hook, so it gets the long limit moveHookWait.
func (l *Lifecycle) notifyMoved(n *CloseNotice) {
	l.notifyEnded(n, func() { l.runCloseHook(context.Background(), n, moveHookWait) }, func() {})
}

// notifyClosed runs the close hook of a closed session in the background, and then calls rest (see Engine.NotifyClosed).
// Close doesn't wait for the hook, but the next call with the same session id does, for CloseHookWait at most. Otherwise
// the worker could get the new session's open hook first, and apply the close hook to the new session.
func (l *Lifecycle) notifyClosed(n *CloseNotice, rest func()) {
	l.notifyEnded(n, func() { l.runCloseHook(context.Background(), n, CloseHookWait) }, rest)
}

// notifyExpired runs the close hook of an expired session in the background, and then calls rest (see
// Engine.NotifyExpired). Usually no call waits for the hook, so the hook may wait long for a slot. A new call with the
// same session id cuts that wait short by cancelling ctx.
func (l *Lifecycle) notifyExpired(ctx context.Context, n *CloseNotice, rest func()) {
	l.notifyEnded(n, func() { l.runExpiredHook(ctx, n) }, rest)
}

// notifyEnded runs hook in the background if the notice is due, and then calls rest. If hook doesn't run, it calls rest at
// once.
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

// runExpiredHook runs the close hook of an expired session, and logs a failure. While the home is busy, it retries for up
// to expiredHookWait, or until the host stops.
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

// tellHome runs the close hook on the session's home. Unless a slot is already held for the hook, it first waits for the
// semaphore among, which limits concurrent hooks. timeout bounds the waits and the hook together.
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
		// Retry fenced only if the hook hasn't started. If the worker itself answers fenced, the session has a newer
		// epoch, and a retry can't succeed.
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

// keepsWorkers reports whether the workers will keep running: the host is serving, or leaves them to the next host.
func (l *Lifecycle) keepsWorkers() bool {
	return l.life.Phase() == lifetime.Serving || l.life.IsLeaving()
}

// logNotTold logs that a close hook or a stop hook has failed. No caller gets the error, so it's logged at error level,
// which is shown by default.
func (l *Lifecycle) logNotTold(id driver.SessionID, home *pool.Member, err error) {
	l.log.Error("the end of a session on its worker has failed", "session", id, "worker", home.ID(), "error", err)
}
