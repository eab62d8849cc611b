package storedjobs

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// hostToolShare is how many jobs run host tools at once.
	hostToolShare = 16
	// window is for how long a node takes jobs ahead: as many as it has ended in the last window. Quick jobs then share the
	// syncs of the store, and a long job waits where any node can take it.
	window   = 100 * time.Millisecond
	maxAhead = 256
	// slotWait is how long a job that was taken ahead waits, before it's given back.
	slotWait = time.Second
)

// shares keeps the jobs of each pool within their share of its slots.
type shares struct {
	read func() map[string]int

	mu     sync.Mutex // guards all below
	byPool map[string]*share
	since  time.Time // the start of this window
}

type share struct {
	size, running    int
	ended, lastEnded int             // in this window, and in the one before
	waiting          []chan struct{} // closed when the waiter has a slot
}

// limits is jobstore.Config.Limits.
func (s *shares) limits() map[string]int {
	s.refresh()
	s.mu.Lock()
	defer s.mu.Unlock()
	limits := map[string]int{}
	for pool, p := range s.byPool {
		if p.size > 0 {
			limits[pool] = p.size + min(max(p.ended, p.lastEnded), maxAhead)
		}
	}
	return limits
}

// refresh begins the next window when it's time, with the pools' present sizes.
func (s *shares) refresh() {
	s.mu.Lock()
	age := time.Since(s.since)
	s.mu.Unlock()
	if age < window {
		return
	}
	sizes := s.read()
	sizes[""] = hostToolShare
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since = time.Now()
	for pool := range sizes {
		s.of(pool)
	}
	for pool, p := range s.byPool {
		p.size, p.lastEnded, p.ended = sizes[pool], int(time.Duration(p.ended)*window/age), 0
		p.grant()
	}
}

func (s *shares) of(pool string) *share {
	if s.byPool == nil {
		s.byPool = map[string]*share{}
	}
	if s.byPool[pool] == nil {
		s.byPool[pool] = &share{}
	}
	return s.byPool[pool]
}

// take waits for a slot, and reports false after slotWait, or when stop is closed.
func (s *shares) take(ctx context.Context, pool string, stop <-chan struct{}) bool {
	granted := make(chan struct{})
	s.mu.Lock()
	p := s.of(pool)
	p.waiting = append(p.waiting, granted)
	p.grant()
	s.mu.Unlock()
	select {
	case <-granted:
		return true
	case <-time.After(slotWait):
	case <-stop:
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(p.waiting, granted)
	if i >= 0 {
		p.waiting = slices.Delete(p.waiting, i, i+1)
	}
	return i < 0
}

// occupy counts a job that may be running already, also beyond the share.
func (s *shares) occupy(pool string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.of(pool).running++
}

// free follows take and occupy.
func (s *shares) free(pool string, hasRun bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.of(pool)
	p.running--
	if hasRun {
		p.ended++
	}
	p.grant()
}

func (p *share) grant() {
	for p.running < p.size && len(p.waiting) > 0 {
		close(p.waiting[0])
		p.running, p.waiting = p.running+1, p.waiting[1:]
	}
}
