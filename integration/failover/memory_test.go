//go:build integration && linux

package failover_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// TestMemoryKeepsItsPromisesUnderFaults breaks machines, networks and disks. memorymodel_test.go has its rules.
// The pool sync has no knob about durability.
func TestMemoryKeepsItsPromisesUnderFaults(t *testing.T) {
	slow.System(t)
	s := tallySite(t)
	t.Cleanup(func() { keepLogs(t, s) })
	for _, n := range s.nodes {
		n.mountStore()
	}
	s.start()
	s.shareAuthority(s.nodes[0])
	s.strikeMemory(memoryFaults(), func(r round) {
		r.disturb()
		s.awaitVoters()
	})
}

// TestMemoryKeepsItsPromisesOnOneHost breaks a host that is in no cluster, and needs no root.
func TestMemoryKeepsItsPromisesOnOneHost(t *testing.T) {
	slow.Test(t)
	s := newLoneSite(t).withTallies()
	t.Cleanup(func() { keepLogs(t, s) })
	s.nodes[0].begin()
	s.nodes[0].await()
	s.strikeMemory(loneMemoryFaults(), func(r round) {
		if r.dice.IntN(4) == 0 {
			r.insist(r.victim, "reload")
		}
	})
}

// strikeMemory brings about SNAKEPIT_TEST_ROUNDS faults under load, calls after behind each, and ends the site.
func (s *site) strikeMemory(faults []memoryFault, after func(round)) {
	t := s.t
	seed, _ := strconv.ParseUint(os.Getenv("SNAKEPIT_TEST_SEED"), 10, 64)
	count := program.Rounds(len(faults))
	t.Logf("SNAKEPIT_TEST_SEED=%d SNAKEPIT_TEST_ROUNDS=%d", seed, count)
	load := s.startTallies()
	load.awaitProgress()
	order := rand.New(rand.NewPCG(seed, 0))
	for i := range count {
		if i%len(faults) == 0 {
			order.Shuffle(len(faults), func(a, b int) { faults[a], faults[b] = faults[b], faults[a] })
		}
		dice := rand.New(rand.NewPCG(seed, uint64(i)+1))
		r := round{site: s, load: load, victim: s.nodes[dice.IntN(len(s.nodes))], isLong: dice.IntN(2) == 0, dice: dice}
		fault := faults[i%len(faults)]
		t.Logf("%s: fault %d, %s (victim %s, long: %t)", time.Now().Format("15:04:05.000"), i+1, fault.name, r.victim.name, r.isLong)
		fault.strike(r)
		after(r)
		load.awaitProgress()
		load.judge()
	}
	load.stop()
	c := load.judge()
	t.Logf("%d faults, %d answered calls, %d loads of a checkpoint, %d of them after sleep", count, c.answered, c.loads, c.wakes)
	t.Logf("%d losses, %d of them exact, with %d answered calls in all", c.exact+c.inexact, c.exact, c.missing)
	t.Logf("%d moves from a busy home", load.moved.moves)
	if count >= len(faults) && (c.wakes == 0 || c.exact+c.inexact == 0 || load.moved.moves == 0) {
		t.Error("the run has had no sleep, no loss or no move, so it shows too little")
	}
	load.closeSessions()
	s.end()
}

// closeSessions closes all sessions, and waits until no store has a file of them.
func (l *tallies) closeSessions() {
	s := l.site
	for _, one := range l.sessions {
		s.insist(s.nodes[0], "sessions", "close", one.id)
	}
	s.eventually("stores without chunks, manifests and temporary files", func() bool {
		files, err := filepath.Glob(filepath.Join(s.dir, "*", "memory", "*", "*"))
		return err == nil && len(files) == 0
	})
}

// keepLogs saves the logs and the book of a failed run. `go test -artifacts` keeps them after its end.
func keepLogs(t *testing.T, s *site) {
	t.Helper()
	if !t.Failed() {
		return
	}
	files, _ := filepath.Glob(filepath.Join(s.dir, "*.log")) // The pattern is valid.
	for _, file := range append(files, s.book) {
		copyFile(t, file, filepath.Join(t.ArtifactDir(), filepath.Base(file)))
	}
}
