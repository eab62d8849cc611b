package sessions

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// ExpiresAt returns when the session's time to live ends if it stays unused. It returns the zero time if the session has
// none, or s is nil. Table.TTLOf says whether the session is deleted then.
func (s *Entry) ExpiresAt(now time.Time) time.Time {
	if s == nil {
		return time.Time{}
	}
	return s.Use(now).ExpiresAt
}

// Use returns when the session was last used, when its time to live ends, and how many of its calls run or wait. A call
// under way counts as a use at now.
func (s *Entry) Use(now time.Time) driver.SessionUse {
	s.mu.Lock()
	defer s.mu.Unlock()
	use := driver.SessionUse{UsedAt: s.lastUse, Running: len(s.running)}
	if s.holders > 0 {
		use.UsedAt = now
	}
	if ttl := s.ttl(); ttl > 0 {
		use.ExpiresAt = s.client.lastHeard(use.UsedAt).Add(ttl)
	}
	// A call that holds the turn counts as waiting until it's on a worker.
	use.Waiting = s.queue.Len() + max(s.holders-len(s.running), 0)
	return use
}
