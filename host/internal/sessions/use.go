package sessions

import (
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
)

// ExpiresAt is when the session expires unless it's used before. The zero time: never, or
// the Entry is nil.
func (s *Entry) ExpiresAt(now time.Time) time.Time {
	if s == nil {
		return time.Time{}
	}
	return s.Use(now).ExpiresAt
}

// Use is how the session is used. A call under way counts as a use.
func (s *Entry) Use(now time.Time) driver.SessionUse {
	s.mu.Lock()
	defer s.mu.Unlock()
	use := driver.SessionUse{UsedAt: s.lastUse, Running: len(s.running)}
	if s.holders > 0 {
		use.UsedAt = now
	}
	if s.record.TTL > 0 {
		use.ExpiresAt = s.client.lastHeard(use.UsedAt).Add(s.record.TTL)
	}
	// a call that has its turn still waits until it's on a worker
	use.Waiting = s.queue.Len() + max(s.holders-len(s.running), 0)
	return use
}
