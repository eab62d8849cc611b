package callids

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// replay gives one caller what a call that has ended gave.
type replay struct {
	kept  *keptresults.Result
	next  uint64 // the number of the next chunk
	cause atomic.Pointer[error]
	done  chan struct{}
	end   func() // closes done, once
}

func newReplay(kept *keptresults.Result, skip uint64) *replay {
	done := make(chan struct{})
	return &replay{kept: kept, next: skip, done: done, end: sync.OnceFunc(func() { close(done) })}
}

// Recv implements driver.Running.
func (r *replay) Recv(context.Context) (driver.Message, error) {
	m, err := r.take()
	if err != nil || m.Last {
		r.end()
	}
	return m, err
}

func (r *replay) take() (m driver.Message, err error) {
	first, chunks := r.kept.GetFirstChunk(), r.kept.GetChunks()
	switch {
	case r.cause.Load() != nil:
		err = *r.cause.Load()
	case r.kept.GetDropped():
		err = unknown("the call has run, and its result didn't fit into result_memory, or has made room there after its delivery, or was erased")
	case r.next < first:
		err = unknown("the call has run, and its first %d chunks aren't kept any more", first)
	case r.next-first < uint64(len(chunks)):
		m.Payload = chunks[r.next-first]
		r.next++
	case r.kept.GetError() != nil:
		err = errdefs.FromProto(r.kept.GetError())
	default:
		m.Payload, m.Last = r.kept.GetResult(), true
	}
	return m, err
}

// Cancel implements driver.Running.
func (r *replay) Cancel(cause error) {
	r.cause.CompareAndSwap(nil, &cause)
	r.end()
}

// Send implements driver.Running.
func (r *replay) Send(context.Context, []byte) error {
	return errdefs.New(errdefs.InvalidArguments, "the call takes no chunks")
}

// CloseSend implements driver.Running.
func (r *replay) CloseSend() error { return nil }

// Done implements driver.Running.
func (r *replay) Done() <-chan struct{} { return r.done }

// unknown is the error of a call whose result is lost.
func unknown(format string, args ...any) *errdefs.Error {
	e := errdefs.New(errdefs.OutcomeUnknown, format, args...)
	e.MayHaveRun = true
	e.Hint = "the id doesn't run again within result_ttl: check what the call has done, and use a new id to run it anew"
	return e
}
