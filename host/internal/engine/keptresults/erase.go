package keptresults

import (
	"errors"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/snakepit-go/snakepit/internal/replicated"
)

// erased names results that the store refuses, since workers and other nodes may still have them.
type erased struct {
	Session uint64 `json:"session"`       // a SessionDigest
	Run     uint64 `json:"run,omitempty"` // zero: all calls that have ended before the erasure
}

// erasure says when results were erased, and when the last of them would have expired.
type erasure struct {
	At    time.Time `json:"at"`
	Until time.Time `json:"until"`
}

// SessionDigest is what a Result has of its call's session.
func SessionDigest(session string) uint64 { return xxhash.Sum64String(session) }

// Erase drops all results of some sessions' calls, from memory and from the journal. Their ids stay used. The store refuses these
// results from now on, and also other results that have ended by now and arrive later. ttl is for how long a new result is kept.
func (s *Store) Erase(sessions []string, ttl time.Duration) error {
	digests := s.noteErased(sessions, ttl)
	s.mu.Lock()
	keys := s.keys()
	s.mu.Unlock()
	for _, key := range keys {
		if r := s.Find(key); r != nil && digests[r.GetSession()] {
			s.eraseRow(key, r.GetSession())
		}
	}
	err := s.saveErasures()
	if j := s.journal.Load(); j != nil {
		return errors.Join(err, j.rewrite())
	}
	return err
}

// IsErased reports whether [Store.Add] would drop a result that expires at a time, because its session was erased.
func (s *Store) IsErased(r *Result, expires time.Time) bool {
	s.erasing.RLock()
	defer s.erasing.RUnlock()
	return s.isErased(r, expires)
}

func (s *Store) noteErased(sessions []string, ttl time.Duration) (digests map[uint64]bool) {
	s.erasing.Lock()
	defer s.erasing.Unlock()
	now, digests := time.Now(), map[uint64]bool{}
	for _, session := range sessions {
		digest := SessionDigest(session)
		digests[digest] = true
		s.erased[erased{Session: digest}] = erasure{At: now, Until: now.Add(ttl)}
	}
	return digests
}

// eraseRow also notes the result's run. Its expiry alone wouldn't identify it after a change of result_ttl.
func (s *Store) eraseRow(key replicated.ClaimKey, session uint64) {
	s.erasing.Lock() // No result is added meanwhile.
	defer s.erasing.Unlock()
	result := s.Find(key)
	if result == nil || result.GetSession() != session { // A later call has the id.
		return
	}
	if run := result.GetRun(); run != 0 {
		s.erased[erased{Session: session, Run: run}] = erasure{At: time.Now(), Until: s.Expiry(key)}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r, isKept := s.rows[key]; {
	case !isKept:
	case r.isCopy:
		s.release(r)
		delete(s.rows, key)
	default:
		s.drop(key, r)
	}
}

// isErased judges a run that the store has never had by its expiry, which shows when the run has ended. The time that a copy has
// been on its way adds to its expiry. s.erasing is held.
func (s *Store) isErased(r *Result, expires time.Time) bool {
	if _, isKnown := s.erased[erased{Session: r.GetSession(), Run: r.GetRun()}]; isKnown && r.GetRun() != 0 {
		return true
	}
	all, isKnown := s.erased[erased{Session: r.GetSession()}]
	if r.GetCopy() {
		expires = expires.Add(-copyWait)
	}
	return isKnown && !expires.After(all.Until)
}
