package keptresults

import (
	"maps"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/snakepit-go/snakepit/internal/replicated"
)

// SessionDigest is what a Result has of its call's session.
func SessionDigest(session string) uint64 { return xxhash.Sum64String(session) }

// Erase drops the results of some sessions' calls, from memory and from the journal. Their ids stay used. The results that have
// ended by now are also dropped if they arrive later, as copies from other nodes do. ttl is for how long a new result is kept.
func (s *Store) Erase(sessions []string, ttl time.Duration) error {
	s.noteErased(sessions, ttl)
	s.mu.Lock()
	keys := s.keys()
	s.mu.Unlock()
	for _, key := range keys {
		s.eraseIfDue(key)
	}
	if j := s.journal.Load(); j != nil {
		return j.rewrite()
	}
	return nil
}

func (s *Store) noteErased(sessions []string, ttl time.Duration) {
	s.erasing.Lock()
	defer s.erasing.Unlock()
	now := time.Since(s.began)
	maps.DeleteFunc(s.erased, func(_ uint64, until time.Duration) bool { return until+copyWait < now })
	for _, session := range sessions {
		s.erased[SessionDigest(session)] = now + ttl
	}
}

func (s *Store) eraseIfDue(key replicated.ClaimKey) {
	s.erasing.RLock()
	defer s.erasing.RUnlock()
	found, isKept := s.find(key)
	if !isKept || !s.isErased(s.Find(key), found.expires) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r := s.rows[key]; {
	case r.expires != found.expires: // A later call has the id.
	case r.isCopy:
		s.release(r)
		delete(s.rows, key)
	default:
		s.drop(key, r)
	}
}

// isErased reports whether a result has ended before its session was erased. The time that a copy has been on its way adds to
// its expiry. s.erasing is held.
func (s *Store) isErased(r *Result, expires time.Duration) bool {
	until, isKnown := s.erased[r.GetSession()]
	if r.GetCopy() {
		until += copyWait
	}
	return isKnown && expires <= until
}
