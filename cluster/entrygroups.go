package cluster

import (
	"runtime"
	"sync"
	"time"
)

// maxGroupWait bounds how long a write waits for others to share its round, once on its own node and
// once on the leader. The wait follows the last round's time, which a stall may have made far longer.
const maxGroupWait = 20 * time.Millisecond

// entryGroups lets the entries of several nodes share a round on the leader: one write to each disk,
// and one message to each follower. A worker waits for its tool's write, so few writes are under way,
// and without groups nearly each of them pays for a round of its own.
//
// An entry waits for as many entries as were under way at once since the last group began. So a node
// that writes alone never waits.
type entryGroups struct {
	// pause keeps Raft from taking entries until resume is called.
	pause func() (resume func())

	mu       sync.Mutex    // guards all below
	underWay int           // entries that wait for their group, or for Raft
	peak     int           // the most that were under way since the last group began
	round    time.Duration // how long Raft took for the last group
	open     *entryGroup   // nil: no entry waits
}

// entryGroup is the entries that go to Raft together.
type entryGroup struct {
	size    int
	timer   *time.Timer // calls begin
	began   time.Time   // written before begun is closed
	begun   chan struct{}
	pending sync.WaitGroup // counts the entries that haven't turned to Raft yet
}

// share waits for an entry's group, and then calls apply, which blocks until Raft has answered.
func (g *entryGroups) share(apply func()) {
	group := g.join()
	if group != nil {
		<-group.begun
		group.pending.Done()
	}
	apply()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.underWay--
	if group != nil {
		g.round = time.Since(group.began)
	}
}

// join adds an entry to the open group. It returns nil if the entry is expected to be the only one.
func (g *entryGroups) join() *entryGroup {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.underWay++
	g.peak = max(g.peak, g.underWay)
	if g.peak == 1 {
		return nil
	}
	if g.open == nil {
		group := &entryGroup{begun: make(chan struct{})}
		group.timer = time.AfterFunc(min(2*g.round, maxGroupWait), func() { g.begin(group) })
		g.open = group
	}
	group := g.open
	group.size++
	group.pending.Add(1)
	if group.size >= g.peak && group.timer.Stop() {
		group.timer.Reset(0)
	}
	return group
}

// begin lets a group's entries go to Raft. An idle Raft writes the first entry that it gets at once, and a
// busy Raft takes all that wait for it into one write. So Raft pauses until all entries wait.
func (g *entryGroups) begin(group *entryGroup) {
	g.mu.Lock()
	g.open = nil
	g.peak = g.underWay
	g.mu.Unlock()
	resume := g.pause()
	defer resume()
	group.began = time.Now()
	close(group.begun)
	group.pending.Wait()
	runtime.Gosched() // for the last entry's few steps to Raft's channel; if it's late, it takes the next round
}
