package confined

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/proc"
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
	byParent, bySession map[int][]process
	began, expires      time.Time
}

func (c *Census) table() *table {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newest != nil && time.Now().Before(c.newest.expires) {
		return c.newest
	}
	t := &table{byParent: map[int][]process{}, bySession: map[int][]process{}, began: time.Now()}
	for _, pid := range numbersIn("/proc") { // the host may be out of descriptors; the next look tries again
		if p, ok := readProcess(pid); ok {
			t.byParent[p.parent] = append(t.byParent[p.parent], p)
			t.bySession[p.session] = append(t.bySession[p.session], p)
		}
	}
	t.expires = time.Now().Add(pauseAfter(time.Since(t.began)))
	c.newest = t
	return t
}

// membersOf returns a worker and all that it has started. An orphan is found by the worker's session, which it
// can leave only inside a pid namespace, where it stays a descendant.
func (t *table) membersOf(worker proc.ID) []process {
	return withDescendants(t.bySession[worker.PID], func(p process) []process { return t.byParent[p.PID] })
}

// presentMembersOf is membersOf as of now. It reads only the worker's own processes, and takes the orphans from the table.
func (t *table) presentMembersOf(worker proc.ID) []process {
	var roots []process
	for _, known := range append([]process{{ID: worker}}, t.membersOf(worker)...) {
		if p, ok := readProcess(known.PID); ok && p.ID == known.ID {
			roots = append(roots, p)
		}
	}
	seen := map[int]bool{}
	for _, p := range roots {
		seen[p.PID] = true
	}
	return withDescendants(roots, func(p process) []process { return readChildren(p, seen) })
}

// withDescendants has each process once, also if the table holds a ring, as it may because it's read in pieces.
func withDescendants(roots []process, childrenOf func(process) []process) (all []process) {
	seen := map[int]bool{}
	add := func(found []process) {
		for _, p := range found {
			if !seen[p.PID] {
				seen[p.PID] = true
				all = append(all, p)
			}
		}
	}
	add(roots)
	for at := 0; at < len(all); at++ { //nolint:intrange // all grows
		add(childrenOf(all[at]))
	}
	return all
}

// readChildren reads the children of all threads, but for the known ones. It finds none without CONFIG_PROC_CHILDREN.
func readChildren(parent process, known map[int]bool) (children []process) {
	for _, tid := range numbersIn(pathOf(parent.PID, "task")) {
		listed, _ := os.ReadFile(pathOf(parent.PID, "task/"+strconv.Itoa(tid)+"/children")) // the thread may be gone
		for field := range strings.FieldsSeq(string(listed)) {
			pid := int(number(field))
			if known[pid] {
				continue
			}
			if p, ok := readProcess(pid); ok && p.parent == parent.PID {
				children = append(children, p)
			}
		}
	}
	return children
}
