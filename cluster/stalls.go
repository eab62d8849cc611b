package cluster

import (
	"context"
	"sync"
	"time"
)

const (
	// stallProbeEvery is the time between two looks at the clock.
	stallProbeEvery = 100 * time.Millisecond
	// minStall is the shortest time between two looks that counts as a stall.
	minStall = 350 * time.Millisecond
	// stallStep rounds stalls up, since each new length of a lease is a write to the registry.
	stallStep = 250 * time.Millisecond
	// stallMemory is how long a stall widens the lease.
	stallMemory = 15 * time.Minute
	// maxStallAllowance and the lease of the slowest timing add up to fsm.MaxLeaseLength.
	maxStallAllowance = 10 * time.Second
)

// stallHistory remembers for how long this process has stood still lately.
type stallHistory struct {
	mu   sync.Mutex                      // guards last
	last map[time.Duration]time.Duration // when a stall ended last, by its length in steps of stallStep
}

// note adds a stall that has ended at an instant.
func (h *stallHistory) note(stall, now time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.last == nil {
		h.last = map[time.Duration]time.Duration{}
	}
	roundedUp := (min(stall, maxStallAllowance) + stallStep - 1).Truncate(stallStep)
	h.last[roundedUp] = now
}

// longest returns the longest stall within stallMemory before now, or zero if there was none.
func (h *stallHistory) longest(now time.Duration) (longest time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for stall, ended := range h.last {
		if now-ended < stallMemory {
			longest = max(longest, stall)
		}
	}
	return longest
}

// wantedLease returns the length of lease that this node asks for. That's the length of its timing,
// plus room for a stall twice as long as the longest recent stall.
func (m *membership) wantedLease() time.Duration {
	return m.n.timing.scale(leaseTTL) + min(2*m.stalls.longest(m.clock.Now()), m.n.cfg.StallAllowance)
}

// measureStalls notes when this process didn't run, until ctx ends. It waits for nothing but a
// timer, so a slow network or disk is no stall.
func (m *membership) measureStalls(ctx context.Context) {
	if m.n.cfg.StallAllowance == 0 {
		return
	}
	ticker := time.NewTicker(stallProbeEvery)
	defer ticker.Stop()
	before := m.clock.Now()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		now := m.clock.Now()
		if now-before >= minStall {
			m.noteStall(now-before, now)
		}
		before = now
	}
}

func (m *membership) noteStall(stall, now time.Duration) {
	before := m.wantedLease()
	m.stalls.note(stall, now)
	if wanted := m.wantedLease(); wanted > before {
		m.n.log.Warn("this host stood still, and asks for longer leases for a while: if it's lost, its sessions move that much later",
			"stall", stall.Round(time.Millisecond), "lease", wanted, "for", stallMemory)
	}
}
