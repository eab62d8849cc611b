package input

import (
	"errors"
	"iter"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit"
)

// settleTime is how long Close waits for the sequence. Most sequences end at once when their
// chunk is refused, and then the caller can use the variables that it shares with the sequence.
const settleTime = 20 * time.Millisecond

// Call is what the sequence's goroutine does with its call.
type Call struct {
	// Send sends a chunk, or ends the call because of the sequence's error. It blocks while
	// the tool doesn't read, at most until the call has ended. It returns false if the
	// call takes no more chunks.
	Send func(chunk any, err error) bool
	// CloseSend says that no more chunks follow.
	CloseSend func()
	// Abort cancels the call, when its sequence has panicked or ended its goroutine.
	Abort func()
}

// Sender ranges over a sequence for one call.
type Sender struct {
	call atomic.Pointer[Call] // nil: the call has ended. The sequence may outlive it, and must not keep it in memory
	done chan struct{}        // closed when the sequence has ended

	// Valid after done.
	returned bool // it has neither panicked nor ended its goroutine
	panicked *snakepit.InputPanicError
}

// Start begins to send. Close must be called when the call has ended.
func Start(call Call, chunks iter.Seq2[any, error]) *Sender {
	s := &Sender{done: make(chan struct{})}
	s.call.Store(&call)
	var own sync.WaitGroup // nobody waits for it but Close, for a while
	own.Go(func() { s.run(chunks) })
	return s
}

// run ranges over the sequence. The call is aborted after done is closed, so that Close
// knows why.
func (s *Sender) run(chunks iter.Seq2[any, error]) {
	defer func() {
		if !s.returned {
			if r := recover(); r != nil {
				s.panicked = &snakepit.InputPanicError{Value: r, Stack: debug.Stack()}
			}
		}
		close(s.done)
		if call := s.call.Load(); call != nil && !s.returned {
			call.Abort()
		}
	}()
	refused := false
	for chunk, err := range chunks {
		refused = !s.send(chunk, err)
		if refused {
			break
		}
	}
	if call := s.call.Load(); call != nil && !refused {
		call.CloseSend()
	}
	s.returned = true
}

func (s *Sender) send(chunk any, err error) bool {
	call := s.call.Load()
	return call != nil && !errors.Is(err, errCutShort) && call.Send(chunk, err)
}

// Close lets go of the sequence after the call has ended, and returns soon. A sequence that
// blocks gets to know when it gives its next chunk.
//
// If the sequence has panicked, Close panics with a *snakepit.InputPanicError. If it has called
// runtime.Goexit, as t.Fatal does, so does Close. What it does later is ignored. Close does
// nothing on nil.
func (s *Sender) Close() {
	if s == nil {
		return
	}
	s.call.Store(nil)
	if !s.hasEnded() || s.returned {
		return
	}
	if s.panicked != nil {
		panic(s.panicked) //nolint:forbidigo // it's the caller's own
	}
	runtime.Goexit()
}

// hasEnded waits for the sequence for at most settleTime.
func (s *Sender) hasEnded() bool {
	select {
	case <-s.done:
		return true
	default:
	}
	timer := time.NewTimer(settleTime)
	defer timer.Stop()
	select {
	case <-s.done:
		return true
	case <-timer.C:
		return false
	}
}
