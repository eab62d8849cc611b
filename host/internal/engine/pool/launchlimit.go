package pool

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
)

// launchLimit bounds how many workers start at once on a host. Pools that wait take turns, so
// that a pool whose workers never start costs another pool the time of one start at most.
type launchLimit struct {
	limit int

	mu      sync.Mutex // guards all below, and every launchLine, for memory only
	running int
	lines   fairqueue.Fifo[*launchLine] // the lines in which a start waits; the head is next
}

// newLaunchLimit allows that many starts at once.
func newLaunchLimit(starts int) *launchLimit { return &launchLimit{limit: starts} }

// launchLine is where the starts of one pool wait, in order of arrival.
type launchLine struct {
	place   fairqueue.Link[*launchLine]
	waiting fairqueue.Fifo[chan struct{}] // each closed when its turn has come
}

// newLaunchLine makes an empty line.
func newLaunchLine() *launchLine {
	l := &launchLine{}
	l.place.Value = l
	return l
}

// Enter waits in l until a worker may start, or fails with ctx's error. Leave ends the start.
func (s *launchLimit) Enter(ctx context.Context, l *launchLine) error {
	w := s.arrive(l)
	if w == nil {
		return nil
	}
	select {
	case <-w.Value:
		return nil
	case <-ctx.Done():
		s.giveUp(l, w)
		return ctx.Err()
	}
}

// arrive begins a start and returns nil, or queues the start and returns its place in l.
func (s *launchLimit) arrive(l *launchLine) *fairqueue.Link[chan struct{}] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running < s.limit {
		s.running++
		return nil
	}
	w := &fairqueue.Link[chan struct{}]{Value: make(chan struct{})}
	l.waiting.Push(w)
	if !l.place.Listed() {
		s.lines.Push(&l.place)
	}
	return w
}

// giveUp takes w out of its line. If w's turn came in the same moment, the next start gets the turn.
func (s *launchLimit) giveUp(l *launchLine, w *fairqueue.Link[chan struct{}]) {
	s.mu.Lock()
	waited := l.waiting.Remove(w)
	if l.waiting.Len() == 0 {
		s.lines.Remove(&l.place)
	}
	s.mu.Unlock()
	if !waited {
		s.Leave()
	}
}

// Leave ends a start, and lets the next start begin.
func (s *launchLimit) Leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.lines.Pop()
	if next == nil {
		s.running--
		return
	}
	l := next.Value
	close(l.waiting.Pop().Value)
	if l.waiting.Len() > 0 {
		s.lines.Push(next)
	}
}
