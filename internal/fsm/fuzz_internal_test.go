package fsm

import (
	"bytes"
	"crypto/sha256"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// FuzzEntry applies whatever the log may hold to a machine with something of
// everything: it takes it or stops, and a machine that goes on can be saved.
func FuzzEntry(f *testing.F) {
	b := newBench()
	f.Add(b.entry(f, openSession(named("a"), 10), BindSession("b", "w", 1), forgetSession("c", true)))
	f.Add(b.entry(f, ClaimProcess(driver.ProcessRecord{Worker: "w1"}), ReleaseProcess("w2"), RaiseGeneration(7)))
	f.Add(b.entry(f, RegisterNode(Member{ID: "n3", MaxVersion: 2}, 0), SetNodeStatus("n1", 1, StatusDown, 0), ForgetNode("n2"), MoveSession("a", 1, Owner{Node: "n1", Incarnation: 1})))
	f.Add(b.entry(f, SetFeatureLevel(2, "c", 0)))
	f.Add(b.entry(f, Rehome([]*snakepitv1.MoveSession{Move("a", 1, Owner{Node: "n1", Incarnation: 1})}, 0)))
	f.Add(b.entry(f, SetState("a", 1, []*snakepitv1.StateChange{{Key: "k", Value: []byte("v")}})))
	n1 := Owner{Node: "n1", Incarnation: 3<<generationShift + 7}
	f.Add(b.entry(f, StoreTools(n1, toolsOf(f, "ml", "add")), AddToken(Sum{3}, 1, "x"), SetPoolOverride("web", map[string]string{"max": "1"})))
	f.Add(b.entry(f, OfferTools(n1, []Sum{sha256.Sum256(toolsOf(f, "", "log"))}), DropToken(Sum{1}, 0, 0), SpendToken(Sum{2}, "n4")))
	f.Add(b.entry(f, SetLeaseLength(n1, time.Second, 0), RestoreSession(&Session{Session: named("a"), Values: map[string]Value{"k": {}}}, 10, true)))
	f.Add(b.entry(f, PauseNode(n1, time.Second)))
	f.Add(b.entry(f, SetRehomeAfter(n1, time.Second, 0)))
	f.Add(b.entry(f, RegisterNode(Member{ID: "n1", Nonce: "x", MaxVersion: replicated.LatestRules}, 0)))
	first, second := checkpointtest.Sample(1), checkpointtest.Sample(2)
	f.Add(b.entry(f, tables.SetMemory("a", 2, first.Manifest, second), tables.SetMemory("c", 1, checkpoint.Hash{}, first)))
	f.Add(b.entry(f, tables.SetMemoryNodes("a", first.Manifest, []string{"n3"}), tables.OpenCopy("a", 2, "z", 10, timeOf(1, 0))))
	f.Add(b.entry(f, tables.SetSessionPool("a", 2, "canary")))
	f.Add(b.entry(f, tables.PatchMemory("a", 2, first.Version(), checkpointtest.Appending(4, "more"), second)))
	f.Add(b.entry(f, RestoreSession(&Session{Session: named("a"), Memory: &second}, 10, true)))
	for _, data := range future(f) {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		b := furnished(t)
		before := b.written(t)
		switch r := b.Apply(&raft.Log{Index: 100, Data: data}).(type) {
		case error:
			b.stopped = nil
			if b.halted == nil || !bytes.Equal(before, b.written(t)) {
				t.Fatalf("stopped by %v, halted by %v", r, b.halted)
			}
		case []Outcome:
			saved := b.written(t)
			other := newBench()
			other.restored(t, saved)
			if !bytes.Equal(saved, other.written(t)) {
				t.Fatal("a restored state gives another snapshot")
			}
		}
	})
}

// FuzzSnapshot reads whatever a snapshot may hold: what is taken can be written,
// read again, and is the same then.
func FuzzSnapshot(f *testing.F) {
	f.Add(newBench().written(f))
	f.Add(furnished(f).written(f))
	f.Fuzz(func(t *testing.T, data []byte) {
		b := newBench()
		empty := b.written(t)
		if err := b.Restore(io.NopCloser(bytes.NewReader(data))); err != nil {
			if !bytes.Equal(empty, b.written(t)) {
				t.Fatal("a snapshot that was refused changed something")
			}
			return
		}
		saved := b.written(t)
		other := newBench()
		other.restored(t, saved)
		if !bytes.Equal(saved, other.written(t)) {
			t.Fatal("a restored state gives another snapshot")
		}
	})
}
