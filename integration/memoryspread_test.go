//go:build integration

package integration_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// crowd is a cluster of three nodes, and 30 sessions that all have the same entries.
type crowd struct {
	*place

	t       *testing.T
	nodes   []*member
	entries []int
}

// start starts a node with an index, or starts it again.
func (c *crowd) start(i int) {
	name := fmt.Sprint("n", i+1)
	at := seat{address: program.FreeAddress(c.t), machine: name, adapter: c.adapter(c.t, "diary.py"), more: knobs("session_durability=sync", "sleep_after=1s", "timing=wan", "node="+name)}
	if i == len(c.nodes) {
		c.nodes = append(c.nodes, c.memberOn(c.t, name, at, c.nodes[:min(i, 1)]...))
		return
	}
	at.address = c.nodes[i].Address
	c.nodes[i] = c.memberOn(c.t, name, at)
}

// wake calls all sessions at once through some nodes, half of them with a key, and waits until they sleep again.
func (c *crowd) wake(through ...*member) {
	entry := len(c.entries)
	c.entries = append(c.entries, entry)
	var calls sync.WaitGroup
	for i := range 30 {
		d := diaristOn(c.t, through[i%len(through)], fmt.Sprint("s", i))
		first := d
		if entry > 0 && i%2 == 0 {
			first.options = []snakepit.CallOption{snakepit.CallID(fmt.Sprint(d.session, "-", entry))}
		}
		calls.Go(func() {
			first.add(entry)
			d.want(c.entries...)
		})
	}
	calls.Wait()
	eventually(c.t, "sessions stay awake", func() bool {
		return strings.Count(c.must(c.t, "sessions", "--host", through[0].Address), "asleep") == 30
	})
}

func (c *crowd) counts() (all []int) {
	for _, n := range c.clusterOn(c.t, "n1").Nodes {
		if n.Member {
			all = append(all, n.Sessions)
		}
	}
	return all
}

func (c *crowd) wantSpread(event string) {
	c.awaitThreeVoters(c.t)
	before := c.counts()
	c.wake(c.nodes...)
	after := c.counts()
	c.t.Logf("after %s: %v, and after a call of each session: %v", event, before, after)
	if slices.Min(before) != 0 || slices.Min(after) < 6 || slices.Max(after) > 14 {
		c.t.Errorf("the sessions weren't spread")
	}
}

func TestSleepingSessionsAreSpreadAfterARestoreAndARollingRestart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	lost := &crowd{place: newPlace(t), t: t}
	lost.start(0)
	lost.wake(lost.nodes...)
	backup := filepath.Join(lost.dir, "backup")
	lost.must(t, "cluster", "backup", backup, "--memory", "--host", lost.nodes[0].Address)
	lost.nodes[0].stop(t, syscall.SIGTERM)

	c := &crowd{place: newPlace(t), t: t, entries: lost.entries}
	c.must(t, "cluster", "restore", backup, "--data-dir", filepath.Join(c.dir, "n1"))
	for i := range 3 {
		c.start(i)
	}
	c.wantSpread("a restore")
	for i := range 3 {
		c.nodes[i].stop(t, syscall.SIGTERM)
		c.start(i)
	}
	c.wantSpread("a rolling restart")

	for i := range 30 {
		diaristOn(t, c.nodes[0], fmt.Sprint("s", i)).moveTo(c.nodes[2])
	}
	c.wake(c.nodes...)
	if got := c.counts(); slices.Max(got) != 30 {
		t.Errorf("moves by hand were undone: %v", got)
	}
}

func TestSessionWakesWhereItIsWhileTheEmptiestNodeIsFrozen(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := &crowd{place: newPlace(t), t: t}
	for i := range 3 {
		c.start(i)
	}
	c.awaitThreeVoters(t)
	c.wake(c.nodes[0])
	frozen := c.nodes[2].cmd.Process
	if err := frozen.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = frozen.Signal(syscall.SIGCONT) }()
	c.wake(c.nodes[0])
	if got := c.counts(); slices.Min(got) != 0 {
		t.Errorf("the frozen node has got sessions: %v", got)
	}
}
