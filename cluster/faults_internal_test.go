package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/damage"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// faultSession has a value that fills a good part of a page, and that only its id decides.
func faultSession(i int) driver.Session {
	id := fmt.Sprint("s", i)
	return driver.Session{ID: driver.SessionID(id), Pool: "ml", Metadata: map[string]string{"value": strings.Repeat(id+"=100 ", 30)}}
}

// countFaultSessions fails if a session has another value than it was given. told counts those that know of a loss.
func countFaultSessions(t *testing.T, n *Node, given int) (found, told int) {
	t.Helper()
	for i := range given {
		want := faultSession(i)
		row, missing := n.machine.Session(want.ID)
		if missing != nil {
			continue
		}
		if found++; row.Metadata["value"] != want.Metadata["value"] || row.Pool != want.Pool {
			t.Errorf("session %s has become %+v", want.ID, row)
		}
		if row.Memory != nil && row.Memory.LostUnknown {
			told++
		}
	}
	return found, told
}

func copyOfDir(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

// usedRegistry returns the files after a crash and after a stop. The crash leaves a third of the sessions in a
// snapshot, a third only in bolt, and a third only in the tail.
func usedRegistry(t *testing.T, sessions int) (crashed, stopped string) {
	t.Helper()
	dir := t.TempDir()
	for part := range 3 {
		n, err := Open(t.Context(), Config{Dir: dir})
		if err != nil {
			t.Fatal(err)
		}
		for i := range sessions / 3 {
			if _, err := n.OpenSession(t.Context(), faultSession(part*sessions/3+i)); err != nil {
				t.Fatal(err)
			}
		}
		crashed, stopped = copyOfDir(t, dir), dir
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		if part == 1 {
			dir = crashed
		}
	}
	return crashed, stopped
}

func TestSingleHostServesNoDamagedValueAndTellsEachLoss(t *testing.T) {
	t.Parallel()
	const sessions = 60
	crashed, stopped := usedRegistry(t, sessions)
	for seed := range damage.Count(t, 24) {
		isCrash := seed%2 == 0
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			dir := copyOfDir(t, map[bool]string{true: crashed, false: stopped}[isCrash])
			t.Log(damage.Inflict(t, dir, seed/2))
			n, err := Open(t.Context(), Config{Dir: dir})
			isAccepted := err != nil
			if isAccepted {
				if !isCrash || !strings.Contains(errdefs.Of(err).Hint, "cluster recover") {
					t.Fatal(err)
				}
				if _, err := Recover(dir); err != nil {
					t.Fatal(err)
				}
				if n, err = Open(t.Context(), Config{Dir: dir}); err != nil {
					t.Fatal(err)
				}
			}
			defer n.Close()
			found, told := countFaultSessions(t, n, sessions)
			isTold := told == found && strings.Contains(n.DamageWarning(), "take_loss")
			if (found < sessions && !isTold) || (found < sessions-1 && !isAccepted) || found < sessions*2/3 {
				t.Errorf("%d of %d sessions are left, and %d are told; accepted: %t; warning: %q", found, sessions, told, isAccepted, n.DamageWarning())
			}
		})
	}
}

// onDisks runs a test on three voters that have real files.
func onDisks(t *testing.T, test func(r *rig)) {
	t.Helper()
	inPreparedBubble(t, 3, func(r *rig) {
		for _, node := range r.nodes {
			node.memory, node.dir = nil, r.TempDir()
		}
	}, func(r *rig) {
		r.voters(3)
		test(r)
	})
}

// crash kills a node, and leaves its files as SIGKILL would.
func (r *rig) crash(name string) {
	r.Helper()
	node := r.nodes[name]
	r.net.isolate(name, r.names, true)
	node.disk.bolt.mu.Lock()
	node.disk.mu.Lock()
	node.dir = copyOfDir(r.T, node.dir)
	node.disk.mu.Unlock()
	node.disk.bolt.mu.Unlock()
	r.kill(name)
}

func (r *rig) openFaultSession(on string, i int) {
	r.Helper()
	r.eventually(20*time.Second, "a session opens", func() bool {
		_, err := r.nodes[on].OpenSession(r.Context(), faultSession(i))
		return err == nil
	})
}

func TestThreeNodesLoseNothingToDamage(t *testing.T) {
	t.Parallel()
	onDisks(t, func(r *rig) {
		given := 0
		for seed := range damage.Count(r.T, 12) {
			victim := r.names[seed%3]
			for range 4 {
				r.openFaultSession(victim, given)
				given++
			}
			if seed%2 == 0 {
				r.crash(victim)
			} else if err := r.nodes[victim].Close(); err != nil {
				r.Fatal(err)
			}
			r.nodes[victim].Node = nil
			r.Log(seed, damage.Inflict(r.T, r.nodes[victim].dir, seed/2))
			r.start(victim)
			if found, told := countFaultSessions(r.T, r.nodes[victim].Node, given); found != given || told != 0 {
				r.Fatalf("%s has %d of %d sessions, and %d are told of a loss", victim, found, given, told)
			}
		}
	})
}

// The damaged node and the leader were the majority that had a write. With the damaged node's vote, the third node
// would lead without that write.
func TestDamagedNodeElectsNoLeaderThatLacksWhatItHasAcknowledged(t *testing.T) {
	t.Parallel()
	for _, lost := range []string{logFile, tailFileName} {
		onDisks(t, func(r *rig) {
			leader := r.leader()
			damaged, behind := r.others(leader)[0], r.others(leader)[1]
			r.crash(behind)
			r.openFaultSession(leader, 0)
			r.crash(damaged)
			r.crash(leader)
			if err := os.Remove(filepath.Join(r.nodes[damaged].dir, lost)); err != nil {
				r.Fatal(err)
			}
			failures := make(chan error)
			for _, name := range []string{damaged, behind} {
				go func() { failures <- r.tryStart(name, 3*tornWait) }()
			}
			if first, second := <-failures, <-failures; first == nil || second == nil {
				r.Fatalf("without %s, two nodes that lack a write have elected a leader", lost)
			}
			r.startTogether()
			for _, node := range r.nodes {
				if found, _ := countFaultSessions(r.T, node.Node, 1); found != 1 {
					r.Errorf("without %s, %s lacks the write", lost, node.name)
				}
			}
			r.kill(r.others(damaged)[0])
			r.openFaultSession(damaged, 1) // It's a full voter again.
		})
	}
}

func TestNodesElectALeaderAfterAPowerCutHasTornEachLastAppend(t *testing.T) {
	t.Parallel()
	onDisks(t, func(r *rig) {
		r.openFaultSession(r.leader(), 0)
		for _, name := range r.names {
			r.crash(name)
			path := filepath.Join(r.nodes[name].dir, tailFileName)
			content, err := os.ReadFile(path)
			if err != nil {
				r.Fatal(err)
			}
			footer := readTailFooter(content)
			footer.Synced, footer.Last = footer.Last, footer.Last+100
			copy(content[tailRoom:], footer.encode())
			if err := os.WriteFile(path, content, 0o600); err != nil {
				r.Fatal(err)
			}
		}
		r.startTogether()
		if found, _ := countFaultSessions(r.T, r.nodes["n1"].Node, 1); found != 1 {
			r.Error("the answered write is gone")
		}
	})
}
