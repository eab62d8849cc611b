package sessions

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

// BeginSearch lets only one call at a time get a worker for a concurrent session without a home, in a pool with one worker
// per session. Otherwise each of those calls would start its own worker. Every call runs BeginSearch before its checkout.
// The first call returns at once, and the others wait here until the first has called EndSearch or EnsureHome. The errors
// are those of [pool.Ticket.AwaitSearch].
func (t *Turn) BeginSearch(ctx context.Context, tk *pool.Ticket) error {
	p := tk.Pool()
	if t == nil || t.isSearching || !p.Config().Settings.PerSession {
		return nil
	}
	for {
		if s := t.entry.State(); !s.Record.Concurrent || p.Alive(s.home) {
			return nil
		}
		over := t.entry.joinSearch()
		if over == nil {
			t.isSearching = true
			return nil
		}
		if err := tk.AwaitSearch(ctx, over); err != nil {
			return err
		}
	}
}

// EndSearch ends this call's search for a worker, if it began one, and wakes the calls that wait in BeginSearch.
func (t *Turn) EndSearch() {
	if t == nil || !t.isSearching {
		return
	}
	t.isSearching = false
	s := t.entry
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.search)
	s.search = nil
}

// joinSearch returns a channel that is closed when another call's search for a worker ends. If no call is searching, it
// starts the caller's search and returns nil.
func (s *Entry) joinSearch() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	other := s.search
	if other == nil {
		s.search = make(chan struct{})
	}
	return other
}
