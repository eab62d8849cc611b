package shim

import (
	"sync"
	"time"
)

// outputPatience is how long a worker that prints faster than its host logs is held up for a host
// that logs nothing at all. After that, its output is dropped until the host goes on.
const outputPatience = 2 * time.Second

// restOfPipes is what two pipes of the usual size and their readers hold.
const restOfPipes = 2 * (64<<10 + readSize)

// outputFlow bounds the output of one worker that is on its way into the host's log. The
// goroutines that read the worker's pipes wait in reserve, and so the worker waits once a pipe is
// full.
type outputFlow struct {
	mu      sync.Mutex    // guards the fields below
	window  int           // bytes that may be on their way; zero if the host doesn't say what it has logged
	sent    int           // bytes that are on their way
	dropped int           // bytes that the host hasn't been told of
	stuck   bool          // the host has logged nothing for outputPatience, so reserve doesn't wait for it
	changed chan struct{} // closed when a waiting goroutine has to look again; nil if none waits
}

// reset begins anew with another host, or without a host.
func (f *outputFlow) reset(window int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.window = window
	f.sent = 0
	f.stuck = false
	f.wake()
}

// widen lets the rest of a dead worker's output go at once, so that the news of its end don't wait for the log.
func (f *outputFlow) widen() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.window > 0 {
		f.window += restOfPipes
	}
	f.wake()
}

// confirm notes that the host has logged some bytes.
func (f *outputFlow) confirm(bytes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sent = max(f.sent-max(bytes, 0), 0)
	f.stuck = false
	f.wake()
}

// wake has waiting goroutines look again. mu is held.
func (f *outputFlow) wake() {
	if f.changed != nil {
		close(f.changed)
		f.changed = nil
	}
}

// reserve waits until some bytes can be sent. It returns false if they have to be dropped.
func (f *outputFlow) reserve(bytes int) bool {
	for {
		changed, ok := f.tryReserve(bytes)
		if changed == nil {
			return ok
		}
		select {
		case <-changed:
		case <-time.After(outputPatience):
			f.giveUp()
			return false
		}
	}
}

// tryReserve reserves the bytes if there is room. If the caller has to wait instead, it returns a
// channel that is closed when the caller should try again.
func (f *outputFlow) tryReserve(bytes int) (changed <-chan struct{}, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.window == 0 || f.sent == 0 || f.sent+bytes <= f.window:
		f.sent += bytes
		return nil, true
	case f.stuck:
		return nil, false
	}
	if f.changed == nil {
		f.changed = make(chan struct{})
	}
	return f.changed, false
}

// waits reports whether it's any use to wait for the host.
func (f *outputFlow) waits() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.window > 0 && !f.stuck
}

// giveUp keeps goroutines from waiting in reserve until the host has logged something.
func (f *outputFlow) giveUp() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stuck = true
}

// drop counts bytes that were dropped.
func (f *outputFlow) drop(bytes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dropped += bytes
}

// takeDropped returns how many bytes were dropped since the last call.
func (f *outputFlow) takeDropped() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := f.dropped
	f.dropped = 0
	return n
}
