package results

import (
	"context"
	"fmt"
	"slices"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Reader gives one caller what an entry has. It's read to its end, or cancelled.
type Reader struct {
	// EndsWithCall says that the call has its reader's deadline. The reader then waits for the
	// call's error, which says what the tool was doing. It's set before the first Recv.
	EndsWithCall bool

	entry *Entry
	owns  bool
	done  chan struct{}

	next     uint64           // the number of its next chunk
	progress *driver.Progress // the last that it has given
	cause    error            // of its cancel
}

var _ driver.Running = (*Reader)(nil)

// Read returns a reader that begins after skip chunks. If owns is set, the reader counts as one of the
// call's owners. The call is cancelled when its last owner is cancelled.
func (e *Entry) Read(skip uint64, owns bool) *Reader {
	r := &Reader{entry: e, owns: owns, next: skip, done: make(chan struct{})}
	e.mu.Lock()
	first := !e.claimed
	e.claimed = true
	e.readers = append(e.readers, r)
	e.wake()
	e.mu.Unlock()
	if first && e.Fetch != nil {
		e.Fetch(e)
	}
	return r
}

// Recv implements driver.Running.
func (r *Reader) Recv(ctx context.Context) (driver.Message, error) {
	for {
		m, changed, err := r.take()
		if changed == nil {
			return m, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			if ctx.Err() != context.DeadlineExceeded || !r.EndsWithCall {
				return m, ctx.Err()
			}
			ctx = context.WithoutCancel(ctx) //nolint:fatcontext // once
		}
	}
}

func (r *Reader) take() (m driver.Message, changed <-chan struct{}, err error) {
	e := r.entry
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case r.cause != nil:
		err = r.cause
	case r.next < e.first:
		err = notKept(fmt.Sprintf("its first %d chunks aren't kept any more", e.first))
		r.leave()
	case r.progress != e.progress:
		r.progress, m.Progress = e.progress, e.progress
	case r.next-e.first < uint64(len(e.chunks)):
		m.Payload = slices.Clone(e.chunks[r.next-e.first])
		r.next++
		e.wake()
	case e.ended:
		m.Payload, m.Last, err = slices.Clone(e.result), e.err == nil, e.err
		r.leave()
	default:
		changed = e.await()
	}
	return m, changed, err
}

// leave removes the reader from its entry, and reports false if it had left already. The entry's mutex is held.
func (r *Reader) leave() bool {
	e := r.entry
	i := slices.Index(e.readers, r)
	if i < 0 {
		return false
	}
	e.readers = slices.Delete(e.readers, i, i+1)
	close(r.done)
	e.settle()
	e.wake()
	return true
}

// Cancel implements driver.Running.
func (r *Reader) Cancel(cause error) {
	e := r.entry
	e.mu.Lock()
	left := r.leave()
	if left {
		r.cause = cause
	}
	last := left && r.owns && !slices.ContainsFunc(e.readers, func(other *Reader) bool { return other.owns })
	e.mu.Unlock()
	if last && e.Cancel != nil {
		e.Cancel(cause)
	}
}

// Send implements driver.Running.
func (r *Reader) Send(context.Context, []byte) error {
	return errdefs.New(errdefs.InvalidArguments, "the call takes no chunks")
}

// CloseSend implements driver.Running.
func (r *Reader) CloseSend() error { return nil }

// Done implements driver.Running.
func (r *Reader) Done() <-chan struct{} { return r.done }
