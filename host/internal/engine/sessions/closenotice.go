package sessions

import (
	"context"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// CloseNotice tells the home of a session that the session has ended or moved to another
// node.
type CloseNotice struct {
	Session   driver.SessionID
	Pool      *pool.Pool
	Home      *pool.Member
	epoch     uint64
	local     bool
	moved     bool
	isTracked bool    // the session has moved and has no memory, so a worker with capableTracking must be told
	saved     *[]byte // the save hook's result, for a session with a memory; a pointer keeps notices comparable
	woken     *Entry  // the session's entry, if it holds a slot for the close hook; otherwise nil
}

// Due reports whether the close hook must run: the home is alive, and either its adapter has that hook, or the worker
// tracks its sessions and must hear of a move. A nil notice isn't due.
func (n *CloseNotice) Due() bool {
	switch {
	case n == nil:
		return false
	case n.woken != nil:
		return n.Home.HasHook(driver.HookClose)
	case n.isTracked && tracksSessions(n.Home):
		return n.Pool.Hooked(n.Home, driver.HookRestore)
	}
	return n.Pool.Hooked(n.Home, driver.HookClose)
}

// TakeSlot returns the slot that is held for the close hook, and the caller then owns the slot. It returns nil if no slot
// is held.
func (n *CloseNotice) TakeSlot() HeldSlot {
	if n.woken == nil {
		return nil
	}
	return n.woken.takeEndSlot()
}

// Hook is the close hook that the home runs.
func (n *CloseNotice) Hook() (Hook, error) {
	payload, err := msgpack.Marshal(struct {
		Moved bool    `msgpack:"moved"`
		Saved *[]byte `msgpack:"saved,omitempty"`
	}{n.moved, n.saved})
	return Hook{Name: driver.HookClose, Session: n.Session, Epoch: n.epoch, Local: n.local, Payload: payload}, err
}

// closeNotice returns the notice that tells the session's home that the session has ended. It returns nil if the session
// has no home here, or its home never ran the open or restore hook.
func (s *Entry) closeNotice() *CloseNotice {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closeNoticeLocked(hasEnded)
}

// closeNoticeLocked is closeNotice for a caller that holds the session's mutex.
func (s *Entry) closeNoticeLocked(moved bool) *CloseNotice {
	if s.home == nil || s.dueHook() != "" || !s.wasOpened {
		return nil
	}
	n := &CloseNotice{Session: s.id, Pool: s.pool, Home: s.home, epoch: s.record.Epoch, local: s.record.Local(), moved: moved}
	n.isTracked = moved && !s.UsesMemory()
	if s.endSlot != nil {
		n.woken = s
	}
	return n
}

// keepState copies the stored state of a session that is about to end, so that the close hook can still use the state. The
// copy lasts until drop is called.
func (t *Table) keepState(ctx context.Context, s *Entry) (drop func()) {
	n := s.closeNotice()
	if t.ended == nil || !n.Due() {
		return func() {}
	}
	return t.ended.keep(ctx, n.Session, n.epoch)
}
