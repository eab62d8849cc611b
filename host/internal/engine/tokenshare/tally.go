// Package tokenshare keeps the sessions of one token or JWT subject from taking all of a limit that they share with other
// callers. A session belongs to the owner whose name and a slash begin its id.
//
// # Concurrency
//
// A Tally is safe for concurrent use. Calls of known sessions never reach it.
package tokenshare

import (
	"context"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	// maxAlwaysCounted is the number of sessions up to which each use of a Tally counts them anew.
	maxAlwaysCounted = 1000
	// recountAfter is how long a count of more sessions is used. Meanwhile the Tally misses what has ended, and what other
	// nodes have added.
	recountAfter = time.Second
)

// OwnerOf returns the name of a caller if the id is one of that caller's own, and otherwise "".
func OwnerOf(id driver.SessionID, caller string) string {
	if ownerOf(id) != caller {
		return ""
	}
	return caller
}

func ownerOf(id driver.SessionID) string {
	owner, _, hasOwner := strings.Cut(string(id), "/")
	if !hasOwner {
		return ""
	}
	return owner
}

// A Tally adds up an amount for each owner, such as sessions or bytes.
type Tally struct {
	// Scan calls add with the amount of each session.
	Scan func(ctx context.Context, add func(id driver.SessionID, amount int64))

	mu        sync.Mutex // guards the fields below; it's held during Scan, which only reads memory
	totals    map[string]int64
	pending   map[driver.SessionID]int64 // the amounts that Reserve has granted, and that Scan may not find yet
	limited   map[string]bool            // the owners that Reserve was asked about; other prefixes may be no token's
	sessions  int
	countedAt time.Time
}

// Reserve reports whether a session's amount may grow from was to amount, while its owner's total stays within limit. If
// so, the caller calls done once Scan finds the new amount, or the change has failed.
func (t *Tally) Reserve(ctx context.Context, id driver.SessionID, was, amount, limit int64) (done func(), ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recount(ctx)
	owner := ownerOf(id)
	t.limited[owner] = true
	total := t.totals[owner] - was + amount
	if total > limit {
		return nil, false
	}
	t.totals[owner], t.pending[id] = total, amount
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.pending, id)
	}, true
}

// Largest returns the owner with the largest total, and that total. It also returns the number of all sessions.
func (t *Tally) Largest(ctx context.Context) (owner string, total int64, sessions int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recount(ctx)
	for name := range t.limited {
		if t.totals[name] > total {
			owner, total = name, t.totals[name]
		}
	}
	return owner, total, t.sessions
}

func (t *Tally) recount(ctx context.Context) {
	if t.sessions > maxAlwaysCounted && time.Since(t.countedAt) < recountAfter {
		return
	}
	if t.pending == nil {
		t.pending, t.limited = map[driver.SessionID]int64{}, map[string]bool{}
	}
	t.totals, t.sessions, t.countedAt = map[string]int64{}, 0, time.Now()
	t.Scan(ctx, func(id driver.SessionID, amount int64) {
		t.sessions++
		if _, isPending := t.pending[id]; !isPending {
			t.totals[ownerOf(id)] += amount
		}
	})
	for id, amount := range t.pending {
		t.totals[ownerOf(id)] += amount
	}
	maps.DeleteFunc(t.limited, func(owner string, _ bool) bool { return t.totals[owner] == 0 })
}
