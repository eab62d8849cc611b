package callids

import (
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// retryAfterLeaving is when a caller should ask the next host for a call that this host has left.
const retryAfterLeaving = 5 * time.Millisecond

// Resumables counts the running calls whose callers would ask the next host for their results. A host
// may end at once if all its calls are of that kind. The zero value is ready for use.
type Resumables struct {
	count atomic.Int64
	left  atomic.Bool
}

// Add counts a call.
func (r *Resumables) Add() { r.count.Add(1) }

// Remove takes one Add back.
func (r *Resumables) Remove() { r.count.Add(-1) }

// Count is the number of counted calls.
func (r *Resumables) Count() int64 { return r.count.Load() }

// Leave records that the host ends, and leaves its calls to the next one.
func (r *Resumables) Leave() { r.left.Store(true) }

// Explain turns the error of a call that was ended by Leave into host_unreachable, so that its caller
// asks again. It returns any other error unchanged.
func (r *Resumables) Explain(err error) error {
	if !r.left.Load() {
		return err
	}
	if reason := errdefs.ReasonOf(err); reason != errdefs.Draining && reason != errdefs.Cancelled {
		return err
	}
	e := errdefs.New(errdefs.HostUnreachable, "the host has left the call to the process that takes over")
	e.MayHaveRun = errdefs.MayHaveRun(err)
	e.RetryAfter = retryAfterLeaving
	return e
}
