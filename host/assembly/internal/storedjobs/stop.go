package storedjobs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/names"
)

// maxNamedJobs is how many jobs Awaited names.
const maxNamedJobs = 5

// Awaited names the running jobs that a stop would fail; empty: there are none. A job that another node has taken and
// that runs here counts as one, since only that node knows whether it has another attempt.
func (l *Layer) Awaited() string {
	ids, ofOthers := l.shares.lastAttempts()
	var parts []string
	for _, id := range ids[:min(len(ids), maxNamedJobs)] {
		parts = append(parts, fmt.Sprintf("%q", names.Cut(id)))
	}
	if more := len(ids) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("%d more", more))
	}
	if ofOthers > 0 {
		parts = append(parts, fmt.Sprintf("%d that other nodes have taken", ofOthers))
	}
	return strings.Join(parts, ", ")
}

// lastAttempts returns the ids of the held jobs that have no further attempt, and counts the slots of runs that other nodes hold.
func (s *shares) lastAttempts() (ids []string, ofOthers int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.byPool {
		for _, run := range p.held {
			if run.isLastAttempt {
				ids = append(ids, run.job)
			}
		}
		for id := range p.slots {
			if _, isHeld := p.held[id]; !isHeld {
				ofOthers++
			}
		}
	}
	slices.Sort(ids)
	return ids, ofOthers
}
