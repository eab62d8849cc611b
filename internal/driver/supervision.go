package driver

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Supervised is the part of a [Worker] by which its pool watches and ends it.
type Supervised interface {
	// Kill sends SIGKILL to the worker's group and returns without waiting for Done.
	Kill(cause error)
	// Probe blocks until the worker has answered. busy is how long its oldest call has been
	// running; zero: it runs none. ErrPaused says that the process is stopped, so no answer
	// can be expected. Any other error means that no answer came, not that the worker is
	// dead.
	Probe(ctx context.Context) (busy time.Duration, err error)
	// RSS is the resident memory of the worker's process in bytes; zero when it can't be
	// read.
	RSS() uint64
	// Devices lists the GPUs and the like that are assigned to the worker, whole or in part. It
	// doesn't block.
	Devices() []string
	// Stacks reads the threads' stacks once, or samples them for up to 5 s. Errors: unimplemented;
	// conflict while they are sampled already; worker_hung when the process does nothing at all.
	Stacks(ctx context.Context, sample time.Duration) ([]Stack, error)
}

// ErrPaused says that a worker's process is stopped or frozen. It can't answer then, and
// the program that stopped or froze it is responsible for its end.
var ErrPaused = errors.New("the worker's process is stopped")

// Leased is the part of a [Worker] that follows its host's lease. A worker is frozen when that lease ends,
// if it's pinned or runs a session's call at that moment. The home of a strict session is pinned.
type Leased interface {
	// Pin reports whether the lease holds. Each Pin that returns true needs an Unpin. It doesn't block.
	Pin() bool
	// Unpin takes back one Pin.
	Unpin()
	// Frozen reports whether the worker's process is stopped now.
	Frozen() bool
}

// Revoker is the part of a [Worker] that takes a revocable call back: when the call has waited in the worker
// for long, and when the worker dies before it has begun the call. It answers even while the worker doesn't.
type Revoker interface {
	// CanRevoke reports whether the worker takes calls back. The answer never changes.
	CanRevoke() bool
	// Recall ends the calls that haven't begun with ErrRevoked. They never run on this worker.
	Recall()
	// RunsWantedCall reports whether a call has begun, is still open, and isn't cancelled.
	RunsWantedCall() bool
}

// ErrRevoked is the error of a run that was taken back. It hasn't begun, and never will.
var ErrRevoked = errors.New("the call was taken back before its worker began it")

// NoProcess has the methods of a [Worker] that runs inside the host's process, and so has nothing to measure,
// freeze or leave behind. Such a worker embeds it.
type NoProcess struct{}

// Probe implements [Supervised].
func (NoProcess) Probe(context.Context) (time.Duration, error) { return 0, nil }

// RSS implements [Supervised].
func (NoProcess) RSS() uint64 { return 0 }

// Devices implements [Supervised].
func (NoProcess) Devices() []string { return nil }

// Stacks implements [Supervised].
func (NoProcess) Stacks(context.Context, time.Duration) ([]Stack, error) {
	return nil, errdefs.New(errdefs.Unimplemented, "the worker has no process of its own")
}

// Pin implements [Leased].
func (NoProcess) Pin() bool { return true }

// Unpin implements [Leased].
func (NoProcess) Unpin() {}

// Frozen implements [Leased].
func (NoProcess) Frozen() bool { return false }

// CanRevoke implements [Revoker].
func (NoProcess) CanRevoke() bool { return false }

// Recall implements [Revoker].
func (NoProcess) Recall() {}

// RunsWantedCall implements [Revoker].
func (NoProcess) RunsWantedCall() bool { return false }

// Keeps implements [Keeper].
func (NoProcess) Keeps() bool { return false }

// TakeKept implements [Keeper].
func (NoProcess) TakeKept() ([]KeptCall, time.Time) { return nil, time.Time{} }
