// Package lifetime has the phases of one start of a host, and what depends on them: which work may begin,
// which work a stop waits for, and whether the workers outlive the host.
//
// # Concurrency
//
// A [Lifetime] is safe for concurrent use. Entering, leaving and reading the phase take no lock.
package lifetime

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Phase is how far a host is on the way to its end. Phases only go forward.
type Phase int32

// The phases, in order.
const (
	Serving  Phase = iota // all work may begin
	Draining              // accepted calls may finish, with the work that they wait for
	Closed                // only hooks that save sessions for the next host begin
	Stopping              // running calls must end
	Stopped               // Run has returned
)

// Lifetime is one start of a host.
type Lifetime struct {
	phase     atomic.Int32
	advancing sync.Mutex // held while the phase changes
	draining  chan struct{}
	stopping  chan struct{}
	stopped   chan struct{}

	inside atomic.Int64
	empty  chan struct{} // holds a token after the last work has left a host that doesn't serve
	work   sync.WaitGroup

	upgrade   atomic.Pointer[upgrade] // nil: there was none
	outdated  atomic.Pointer[[]string]
	callsLeft chan struct{}
	cut       chan struct{}
	cutting   sync.Once

	instance     string
	lastCallID   atomic.Uint64
	lastWorkerID atomic.Uint64
}

// New returns the lifetime of a host that serves.
func New() *Lifetime {
	var instance [4]byte          // It's random, so that not even the next host on this machine uses an id again.
	_, _ = rand.Read(instance[:]) // never fails
	return &Lifetime{
		stopping: make(chan struct{}), stopped: make(chan struct{}), empty: make(chan struct{}, 1), callsLeft: make(chan struct{}),
		draining: make(chan struct{}), cut: make(chan struct{}), instance: hex.EncodeToString(instance[:]),
	}
}

// Phase is the present phase.
func (l *Lifetime) Phase() Phase { return Phase(l.phase.Load()) }

// Advance passes all phases up to the given one. It does nothing for a phase that was reached before.
func (l *Lifetime) Advance(to Phase) {
	l.advancing.Lock()
	defer l.advancing.Unlock()
	for next := l.Phase() + 1; next <= to; next++ {
		l.phase.Store(int32(next))
		switch next {
		case Serving, Closed:
		case Draining:
			close(l.draining)
		case Stopping:
			close(l.stopping)
			l.CutCallsWithoutID()
		case Stopped:
			close(l.stopped)
		}
	}
}

// Draining is closed when the host no longer serves.
func (l *Lifetime) Draining() <-chan struct{} { return l.draining }

// Stopping is closed when running calls must end.
func (l *Lifetime) Stopping() <-chan struct{} { return l.stopping }

// Stopped is closed in the last phase.
func (l *Lifetime) Stopped() <-chan struct{} { return l.stopped }

// Go runs f in a goroutine that Wait waits for.
func (l *Lifetime) Go(f func()) { l.work.Go(f) }

// Wait blocks until all goroutines of Go have ended.
func (l *Lifetime) Wait() { l.work.Wait() }

// Sleep waits for d, or until ctx ends or running calls must end. It reports whether it waited for the whole time.
func (l *Lifetime) Sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
	case <-l.stopping:
	}
	return false
}

// UntilStopping returns a context that also ends, with the cause draining, when running calls must end.
func (l *Lifetime) UntilStopping(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	l.Go(func() {
		select {
		case <-l.stopping:
			cancel(driver.Draining())
		case <-ctx.Done():
		}
	})
	return ctx, func() { cancel(nil) }
}

// NewCallID returns an id that no other call has.
func (l *Lifetime) NewCallID() string {
	var digits [20]byte
	return l.instance + "-" + string(strconv.AppendUint(digits[:0], l.lastCallID.Add(1), 10))
}

// NewWorkerID returns an id that no other worker has.
func (l *Lifetime) NewWorkerID(pool string) driver.WorkerID {
	return driver.WorkerID(pool + "-" + l.instance + "-" + strconv.FormatUint(l.lastWorkerID.Add(1), 10))
}
