package lifetime

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Admission is the last phase in which a piece of work may begin.
type Admission Phase

// The admissions.
const (
	WhileServing  = Admission(Serving)  // a new call
	WhileDraining = Admission(Draining) // a call that an accepted call waits for, a further attempt, or a hook
	Always        = Admission(Stopped)  // a hook that saves a session for the next host, or goes on without its call
)

// Enter counts work that a stop waits for, until Exit. It fails with draining. A call is inside from before it
// waits for anything until its slot is free again, even when its caller has left long before.
//
// Enter counts before it reads the phase, and a stop advances before it reads the count. So either the work is
// refused, or the stop sees it.
func (l *Lifetime) Enter(a Admission) error {
	l.inside.Add(1)
	if l.Phase() <= Phase(a) {
		return nil
	}
	l.Exit()
	return driver.Draining()
}

// Exit ends what Enter has begun.
func (l *Lifetime) Exit() {
	if l.inside.Add(-1) == 0 && l.Phase() != Serving {
		select {
		case l.empty <- struct{}{}:
		default:
		}
	}
}

// Inside counts the work between Enter and Exit.
func (l *Lifetime) Inside() int64 { return l.inside.Load() }

// Background is Go for work that a stop waits for, as for a call. It returns false, without running f, once the
// host is closed.
func (l *Lifetime) Background(f func()) bool {
	if l.Enter(WhileDraining) != nil {
		return false
	}
	l.Go(func() {
		defer l.Exit()
		f()
	})
	return true
}

// AwaitEmpty blocks until no work is inside a host that has ceased to serve, or ctx ends. It reports whether none is.
func (l *Lifetime) AwaitEmpty(ctx context.Context) bool {
	for l.Inside() > 0 {
		select {
		case <-l.empty:
		case <-ctx.Done():
			return l.Inside() == 0
		}
	}
	return true
}

// AwaitEmptyFor is AwaitEmpty for at most d.
func (l *Lifetime) AwaitEmptyFor(ctx context.Context, d time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	return l.AwaitEmpty(ctx)
}
