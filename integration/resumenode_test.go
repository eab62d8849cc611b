//go:build integration && linux

package integration_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// nodeLoss is three nodes, of which the first is killed again and again. The second is on its machine.
type nodeLoss struct {
	*restartable

	all     []*member
	session string
	callers sync.WaitGroup
}

func TestCallsOutliveANodeWhoseWorkersAreTakenOver(t *testing.T) {
	slow.Test(t)
	t.Run("restarted at once", func(t *testing.T) {
		killNodeDuringCalls(t, func(*nodeLoss) {}, "rehome_after=1m", "stop_after=1m")
	})
	t.Run("adopted", func(t *testing.T) {
		killNodeDuringCalls(t, func(n *nodeLoss) { n.callers.Wait() })
	})
	t.Run("restarted at any moment", func(t *testing.T) {
		dice := rand.New(rand.NewPCG(16, 3))
		killNodeDuringCalls(t, func(*nodeLoss) { <-time.After(time.Duration(dice.Int64N(2500)) * time.Millisecond) }) // as long as the fault lasts
	})
	t.Run("restarted while its sessions move", func(t *testing.T) {
		killNodeDuringCalls(t, func(n *nodeLoss) { n.holdRunFolderUntilMoved(t) })
	})
}

// holdRunFolderUntilMoved does what the first step of a slow start does, so that the neighbour gets
// the session and can't adopt its worker.
func (n *nodeLoss) holdRunFolderUntilMoved(t *testing.T) {
	t.Helper()
	lock, err := os.Open(filepath.Join(filepath.Dir(decode[struct{ Socket string }](t, n.all[0].ready).Socket), discover.LockFile))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = lock.Close() }()
	if err := files.AwaitLock(lock); err != nil {
		t.Fatal(err)
	}
	neighbour := dialed(t, n.all[1].Address)
	defer func() { _ = neighbour.Close() }()
	eventually(t, "the session has moved", func() bool {
		all, _ := neighbour.Sessions(t.Context(), "")
		return len(all) == 1 && all[0].GetNode() == n.all[1].ID
	})
}

// killNodeDuringCalls starts the killed node again when away has returned.
func killNodeDuringCalls(t *testing.T, away func(*nodeLoss), set ...string) {
	t.Helper()
	p := newPlace(t)
	p.timing = nil // the moments of the restart are chosen around a lease of 1 s
	n, adapter := &nodeLoss{restartable: &restartable{place: p, runs: filepath.Join(p.dir, "runs")}}, p.adapter(t, "lasting.py")
	start := func(i int, address string) *member {
		at := seat{adapter: adapter, machine: []string{"a", "a", "b"}[i], address: address, more: knobs(append(set, "orphan_grace=30", "slots=4", "log_level=info")...)}
		return p.memberOn(t, fmt.Sprint("n", i), at, n.all...)
	}
	for i := range 3 {
		n.all = append(n.all, start(i, program.FreeAddress(t)))
	}
	defer n.logIfFailed(t)
	p.awaitThreeVoters(t) // Until then the other two can't elect a leader.
	var latest time.Duration
	for round := 0; round < program.Rounds(2) && !t.Failed(); round++ {
		n.Client, n.session = dialed(t, n.all[0].Address), fmt.Sprint("s", round)
		late := n.startCalls(t, round)
		n.all[0].stop(t, syscall.SIGKILL)
		away(n)
		n.all[0] = start(0, n.all[0].Address)
		n.wantOneRunAtEachNode(t, fmt.Sprint("named-", round))
		n.callers.Wait()
		latest = max(latest, late[0], late[1])
		p.must(t, "sessions", "close", n.session, "--host", n.all[1].Address)
		_ = n.Close()
	}
	n.wantOneRunEach(t, 3*program.Rounds(2))
	t.Logf("at most %s later than without the kill", latest)
}

// startCalls returns once a stream and a call run. They write how late they ended.
func (n *nodeLoss) startCalls(t *testing.T, round int) *[2]time.Duration {
	t.Helper()
	var late [2]time.Duration
	for i := range late {
		name, seconds := fmt.Sprint(n.session, "-", i), 0.1+float64((round*7+i*13+20)%30)/10
		n.callers.Go(func() {
			began := time.Now()
			if _, err := n.timed(t.Context(), name, seconds, i == 0, snakepit.Session(n.session), snakepit.Concurrent(), snakepit.Affinity("home")); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			late[i] = time.Since(began) - time.Duration(seconds*1e9)
		})
		n.awaitRun(t, name)
	}
	return &late
}

// wantOneRunAtEachNode repeats an id at each node, which may not have heard of the others' tools yet.
func (n *nodeLoss) wantOneRunAtEachNode(t *testing.T, id string) {
	t.Helper()
	for _, m := range n.all {
		n.must(t, "call", "--host", m.Address, "work", "runs="+n.runs, "name="+id, "--id", id)
	}
	for _, m := range n.all {
		n.must(t, "result", id, "--host", m.Address)
	}
}

func (n *nodeLoss) logIfFailed(t *testing.T) {
	t.Helper()
	if !t.Failed() {
		return
	}
	for i, m := range n.all {
		m.stop(t, syscall.SIGTERM)
		log := m.stderr.String()
		t.Logf("n%d:\n%s", i, log[max(0, len(log)-6000):])
	}
}
