package callids

import "sync"

// Signal wakes all goroutines that wait for a kind of event. The zero value is ready for use.
type Signal struct {
	mu    sync.Mutex
	fired chan struct{} // nil: no goroutine waits
}

// Next returns a channel that is closed at the next event.
func (s *Signal) Next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fired == nil {
		s.fired = make(chan struct{})
	}
	return s.fired
}

// Fire closes the channels that Next has returned so far. It doesn't block.
func (s *Signal) Fire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fired != nil {
		close(s.fired)
		s.fired = nil
	}
}
