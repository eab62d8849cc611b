package cluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// sleeping is a record that claims to have every call.
func sleeping(nodes ...string) checkpoint.Record {
	return checkpoint.Record{Number: 5, Manifest: checkpoint.Hash{1}, Size: 9, Nodes: nodes, Worker: "w1", Stay: 7, Asleep: true, Sync: true}
}

// doubtful is sleeping after the registry may have lost writes.
func doubtful() checkpoint.Record {
	record := sleeping()
	record.LostUnknown = true
	return record
}

// emptied is the record of a session from a backup.
func emptied(number uint64) checkpoint.Record {
	return checkpoint.Record{Number: number, Asleep: true, LostUnknown: true}
}

func (r *rig) openWithMemory(on, id string, record checkpoint.Record) driver.Session {
	r.Helper()
	s := r.open(on, id)
	if err := r.nodes[on].Memories().SetMemory(r.Context(), s.ID, s.Epoch, checkpoint.Hash{}, record); err != nil {
		r.Fatal(err)
	}
	return s
}

// wantMemory checks a session's record as a node has it, and returns the whole row.
func (r *rig) wantMemory(on string, id driver.SessionID, want checkpoint.Record) checkpoint.Row {
	r.Helper()
	memories := r.nodes[on].Memories()
	if err := memories.Consistent(r.Context()); err != nil {
		r.Fatal(err)
	}
	row, found := memories.Row(id)
	if d := cmp.Diff(want, row.Record); !found || d != "" {
		r.Errorf("%s on %s, found %t (-want +got):\n%s", id, on, found, d)
	}
	return row
}

// backupWithMemory has the session "plain" without a record, and the others with sleeping.
func (r *rig) backupWithMemory(ids ...string) *bytes.Reader {
	r.Helper()
	r.open("n1", "plain")
	for _, id := range ids {
		r.openWithMemory("n1", id, sleeping())
	}
	backup, _ := r.backupOf(0)
	return bytes.NewReader(backup)
}

func TestOwnerIsToldOfACopy(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		n := r.nodes[r.others(r.leader())[0]]
		source := r.openWithMemory(n.name, "a", sleeping())
		copied, err := n.Memories().CopySession(r.Context(), "a", source.Epoch, "b")
		if err != nil || copied.Owner != source.Owner {
			r.Fatalf("the copy is %+v: %v", copied, err)
		}
		r.eventually(time.Second, "the node owns both", func() bool { return n.ownedBy() == 2 })
		for _, name := range r.names {
			if row := r.wantMemory(name, "b", sleeping().ForCopy()); row.Owner != n.ID() || row.Epoch != copied.Epoch {
				r.Errorf("%s has %+v", name, row)
			}
		}
	})
}

func TestFailoverPrefersTheNodeWithTheCheckpoint(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		room    uint32 // of n2, which has the checkpoints
		machine string // of n1
		want    string
	}{
		"to a node with more room":    {100, "n1", "n2"},
		"unless it has no room":       {0, "n1", "n1"},
		"but not to the same machine": {100, "n3", "n1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inPreparedBubble(t, 3, func(r *rig) { r.nodes["n2"].room, r.nodes["n1"].machine = c.room, c.machine }, func(r *rig) {
				const sessions = 5
				r.voters(3)
				record := sleeping(r.nodes["n3"].ID(), r.nodes["n2"].ID())
				var last driver.Session
				for i := range sessions {
					last = r.openWithMemory("n3", fmt.Sprint(i), record)
				}
				r.kill("n3")
				r.eventually(10*time.Second, c.want+" owns all", func() bool { return r.nodes[c.want].ownedBy() == sessions })
				r.wantMemory(c.want, last.ID, record)
				late := r.nodes[c.want].Memories().SetMemory(r.Context(), last.ID, last.Epoch, record.Manifest, checkpoint.Record{Number: 9})
				wantReason(r, late, errdefs.Fenced)
			})
		})
	}
}

func TestRestoredClusterNamesNoCheckpoint(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "n1")
	inBubble(t, 1, func(r *rig) {
		if _, err := Restore(dir, r.backupWithMemory("a"), 0); err != nil {
			r.Fatal(err)
		}
	})
	inPreparedBubble(t, 1, onDisk(filepath.Dir(dir)), func(r *rig) {
		r.wantMemory("n1", "a", emptied(6))
		r.wantMemory("n1", "plain", checkpoint.Record{})
	})
}

func TestRestoredSessionsNameNoCheckpointAndOthersKeepTheirs(t *testing.T) {
	t.Parallel()
	var backup *bytes.Reader
	inBubble(t, 1, func(r *rig) { backup = r.backupWithMemory("closed", "open") })
	inBubble(t, 1, func(r *rig) {
		newer := sleeping()
		newer.Number = 20
		r.openWithMemory("n1", "open", newer)
		r.openWithMemory("n1", "other", sleeping())
		if _, err := r.nodes["n1"].RestoreSessions(r.Context(), backup, driver.SessionRestore{Replace: true}); err != nil {
			r.Fatal(err)
		}
		for id, want := range map[driver.SessionID]checkpoint.Record{"closed": emptied(6), "open": emptied(21), "plain": {}, "other": sleeping()} {
			r.wantMemory("n1", id, want)
		}
	})
}

func TestRecoveredNodeDoubtsItsRecords(t *testing.T) {
	t.Parallel()
	inPreparedBubble(t, 2, onDisk(t.TempDir()), func(r *rig) {
		r.openWithMemory("n1", "a", sleeping())
		r.kill("n2")
		r.kill("n1")
		if _, err := Recover(r.nodes["n1"].dir); err != nil {
			r.Fatal(err)
		}
		r.start("n1")
		r.wantMemory("n1", "a", doubtful())
	})
}

func TestRecordsAreDoubtedOnlyAfterALostLog(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(r *rig){"a node": func(r *rig) { r.start("n1") }, "a host by itself": startWithoutPort} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inPreparedBubble(t, 1, onDisk(t.TempDir()), func(r *rig) {
				r.openWithMemory("n1", "a", sleeping())
				r.closeAll()
				start(r)
				r.wantMemory("n1", "a", sleeping())
				r.open("n1", "plain")
				r.closeAll()
				if err := os.Truncate(filepath.Join(r.nodes["n1"].dir, logFile), 512); err != nil {
					r.Fatal(err)
				}
				start(r) // The snapshot had all entries.
				r.wantMemory("n1", "a", sleeping())
				r.open("n1", "late")
				dir := copyOfDir(r.T, r.nodes["n1"].dir)
				r.closeAll()
				r.nodes["n1"].dir = dir
				if err := os.Truncate(filepath.Join(r.nodes["n1"].dir, tailFileName), tailSize/2); err != nil {
					r.Fatal(err)
				}
				if _, err := Recover(r.nodes["n1"].dir); err != nil {
					r.Fatal(err)
				}
				start(r)
				r.wantMemory("n1", "a", doubtful())
				r.wantMemory("n1", "plain", checkpoint.Record{Number: 1, Asleep: true, LostUnknown: true})
			})
		})
	}
}

func startWithoutPort(r *rig) {
	r.Helper()
	n, err := Open(r.Context(), Config{Dir: r.nodes["n1"].dir})
	if err != nil {
		r.Fatal(err)
	}
	r.nodes["n1"].Node = n
}

func TestLeaderThatBringsAHigherGenerationDoubtsNoRecord(t *testing.T) {
	t.Parallel()
	const brought = 4
	inPreparedBubble(t, 3, func(r *rig) { r.nodes["n2"].memory.identity.Generation = brought }, func(r *rig) {
		r.voters(3)
		r.openWithMemory("n1", "a", sleeping())
		if err := r.nodes["n1"].Transfer(r.Context(), r.nodes["n2"].ID()); err != nil {
			r.Fatal(err)
		}
		r.eventually(5*time.Second, "the generation is raised", func() bool { return r.nodes["n1"].Node.machine.Generation() == brought })
		r.wantMemory("n1", "a", sleeping())
	})
}
