package confined

import (
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/plugin/proc"
)

const (
	// minPause and maxPause bound the time between two looks at a sandbox.
	minPause = 200 * time.Millisecond
	maxPause = 2 * time.Second
	// pauseFactor is how much longer a pause is than the look before it.
	pauseFactor = 50
)

func pauseAfter(work time.Duration) time.Duration {
	return min(max(pauseFactor*work, minPause), maxPause)
}

// Census reads the system's table of processes for all watchdogs. The zero value is ready.
type Census struct {
	mu     sync.Mutex // held while the table is read, so that it's read once; guards newest
	newest *table
}

// table is the system's processes at one time.
type table struct {
	byParent  proc.Tree
	bySession map[int][]proc.Stat
	expires   time.Time
}

func (c *Census) table() *table {
	c.mu.Lock()
	defer c.mu.Unlock()
	began := time.Now()
	if c.newest != nil && began.Before(c.newest.expires) {
		return c.newest
	}
	all, _ := proc.All() // the host may be out of descriptors; the next look tries again
	t := &table{byParent: proc.NewTree(all), bySession: map[int][]proc.Stat{}}
	for _, s := range all {
		t.bySession[s.Session] = append(t.bySession[s.Session], s)
	}
	t.expires = time.Now().Add(pauseAfter(time.Since(began)))
	c.newest = t
	return t
}

// membersOf returns a worker and all that it has started. An orphan is found by the worker's session, which it
// can leave only inside a pid namespace, where it stays a descendant.
func (t *table) membersOf(worker proc.ID) []proc.Stat {
	members := append([]proc.Stat(nil), t.bySession[worker.PID]...)
	for _, s := range t.byParent.Below(worker.PID) {
		if s.Session != worker.PID {
			members = append(members, s)
		}
	}
	return members
}
