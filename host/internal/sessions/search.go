package sessions

import (
	"context"

	"github.com/snakepit-go/snakepit/host/pool"
)

// BeginSearch is called before a checkout. In a pool with a worker for each session, each call of a concurrent session
// without a home would have a worker started. So only the first call goes on, and the others wait here until it has
// called EndSearch or EnsureHome. The errors are those of [pool.Ticket.AwaitSearch].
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

// EndSearch lets the calls go on that wait in BeginSearch for this one, if there are any.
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

// joinSearch returns a channel that is closed when another call's search is over; nil: the caller's own has begun.
func (s *Entry) joinSearch() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	other := s.search
	if other == nil {
		s.search = make(chan struct{})
	}
	return other
}
