package cluster

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// countedLog counts the writes to a log.
type countedLog struct {
	logStore

	writes atomic.Int64
}

func (c *countedLog) StoreLogs(all []*raft.Log) error {
	c.writes.Add(1)
	return c.logStore.StoreLogs(all)
}

// countUp reads and writes a counter in a session's state, as a tool does.
func (r *rig) countUp(on string, s driver.Session, times int) {
	for i := range times {
		state, err := r.nodes[on].State(r.Context(), s.ID)
		if got := state["n"].Bytes; err != nil || (i > 0 && int(got[0]) != i-1) {
			r.Errorf("before write %d, %s reads %v, %v", i, on, got, err)
			return
		}
		if _, err := r.nodes[on].SetState(r.Context(), s.ID, s.Epoch, driver.StateChange{Key: "n", Value: []byte{byte(i)}}); err != nil {
			r.Error(err)
			return
		}
	}
}

func TestWritersOnAllNodesShareTheirRounds(t *testing.T) {
	t.Parallel()
	const writersOfNode, times = 2, 100
	logs := map[string]*countedLog{}
	prepare := func(r *rig) {
		for name, node := range r.nodes {
			logs[name] = &countedLog{logStore: node.memory.logs}
			node.memory.logs = logs[name]
			stallable(node.memory).slow(time.Millisecond)
		}
	}
	inPreparedBubble(t, 3, prepare, func(r *rig) {
		r.voters(3)
		r.net.slow(100 * time.Microsecond)
		var writers []func()
		for _, name := range r.names {
			for i := range writersOfNode {
				s := r.open(name, fmt.Sprint(name, i))
				writers = append(writers, func() { r.countUp(name, s, times) })
			}
		}
		leaders := logs[r.leader()]
		before := leaders.writes.Load()
		var all sync.WaitGroup
		for _, write := range writers {
			all.Go(write)
		}
		all.Wait()
		// At best it's one round for each of a writer's writes. A late entry takes another.
		if rounds := leaders.writes.Load() - before; rounds > times*3/2 {
			t.Errorf("%d writers took %d rounds for %d writes each", len(writers), rounds, times)
		}
	})
}

func TestEntryWaitsOnlyWhileOthersAreExpected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &entryGroups{pause: func() func() { return func() {} }}
		write := func() (waited time.Duration) {
			came := time.Now()
			g.share(func() {
				waited = time.Since(came)
				<-time.After(time.Second)
			})
			return waited
		}
		if first, second := write(), write(); first != 0 || second != 0 {
			t.Errorf("a sole writer waited %s and %s", first, second)
		}
		var both sync.WaitGroup
		both.Go(func() { write() })
		both.Go(func() { write() })
		both.Wait()
		if first, second := write(), write(); first != maxGroupWait || second != 0 {
			t.Errorf("after the other writer had left, one waited %s and %s; want %s and 0s", first, second, maxGroupWait)
		}
	})
}

func TestCommandWaitsOnlyWhileOthersAreExpected(t *testing.T) {
	t.Parallel()
	inStand(t, func(s *stand) {
		s.takes, s.groupWait = time.Second, maxGroupWait
		s.many(2, func(i int) string { return fmt.Sprint(i) })
		s.many(1, func(int) string { return "first" })
		began := time.Now()
		s.many(1, func(int) string { return "second" })
		if waited := time.Since(began) - s.takes; waited != 0 {
			t.Errorf("a sole writer waited %s", waited)
		}
	})
}
