package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// EndIfIdle ends a session of this node that has had no call for the time idle, and reports whether it has. A call that
// arrives meanwhile waits for the end, and then opens a new session.
func (l *Lifecycle) EndIfIdle(ctx context.Context, id driver.SessionID, idle time.Duration) (hasEnded bool, _ error) {
	if err := l.calls.AwaitJoined(ctx, id); err != nil {
		return false, err
	}
	s := l.Find(id)
	if s == nil {
		return l.endPoollessIfIdle(ctx, id, idle)
	}
	if isTaken, err := s.takeIfIdle(idle); !isTaken {
		return false, unlessEnded(err)
	}
	err := l.wakeAndClose(ctx, s)
	return err == nil, err
}

func (t *Table) endPoollessIfIdle(ctx context.Context, id driver.SessionID, idle time.Duration) (hasEnded bool, _ error) {
	use, missing := t.useOfPoolless(ctx, id)
	if isIdle := missing == nil && time.Since(use.UsedAt) >= idle; !isIdle {
		return false, nil
	}
	err := t.closeUnused(ctx, id)
	return err == nil, err
}

// takeIfIdle takes the session's turn exclusively, unless a call runs, waits, or has ended within the time idle.
func (s *Entry) takeIfIdle(idle time.Duration) (isTaken bool, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.check(forItself); err != nil {
		return false, err
	}
	if s.holders > 0 || s.queue.Head != nil || time.Since(s.lastCallLocked()) < idle {
		return false, nil
	}
	s.holdTurn(exclusively)
	return true, nil
}
