package bucket

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// session is a session of a node. Its checkpoint is one chunk.
type session struct {
	openedAt time.Time
	memory   string
	isLost   bool // no node has the checkpoint
}

func (s session) hash() checkpoint.Hash { return sha256.Sum256([]byte(s.memory)) }

func (n *node) writeSessions(w io.Writer, memory checkpoint.Sink) (r checkpoint.BackupReport, err error) {
	registry, err := fsm.New(replicated.LatestRules, nil).Copy()
	if err != nil {
		return r, err
	}
	for id, s := range n.sessions {
		record := &checkpoint.Record{Number: 1, Manifest: s.hash(), Sync: true}
		registry.ReplaceSession(id, &fsm.Session{Session: driver.Session{ID: id, Pool: "default", Epoch: 1, OpenedAt: s.openedAt}, Memory: record})
		if s.isLost {
			r.Lacking++
			r.Reasons = []string{"no node has it"}
			continue
		}
		chunk := checkpoint.Chunk{Hash: s.hash(), Size: int64(len(s.memory))}
		if err := memory.AddChunk(chunk, []byte(s.memory)); err != nil {
			return r, err
		}
		if err := memory.AddCheckpoint(checkpoint.Content{ID: s.hash(), Session: id, Chunks: []checkpoint.Chunk{chunk}}); err != nil {
			return r, err
		}
	}
	return r, registryFile{registry: registry}.write(w)
}

func (w *world) nodeWithSessions(keep int) *node {
	n := w.node("")
	n.sessions, n.cfg.Memory, n.cfg.Keep = map[driver.SessionID]session{}, true, keep
	return n
}

// wantMemories checks each session of a restore. want has its memory, empty if no backup has any.
func (n *node) wantMemories(t *testing.T, want map[driver.SessionID]string) *Backup {
	t.Helper()
	b, err := Find(t.Context(), n, "")
	if err != nil {
		t.Fatal(err)
	}
	var file []byte
	err = b.Read(t.Context(), func(_, _ int64) {}, func(f *File) (err error) {
		file, err = io.ReadAll(f)
		return err
	})
	restored, registryErr := b.readRegistry(t.Context())
	if err != nil || registryErr != nil {
		t.Fatal(err, registryErr)
	}
	if b.filling != nil {
		restored = b.filling.registryFile
	}
	if got := restored.registry.SessionIDs(); !slices.Equal(got, slices.Sorted(maps.Keys(want))) {
		t.Fatalf("restored the sessions %v, want %v", got, want)
	}
	for id, memory := range want {
		record := restored.registry.Session(id).Memory
		isNamed := slices.ContainsFunc(b.Gaps, func(g Gap) bool { return g.Session == id && !g.isOpen() })
		isRight := record.Manifest == session{memory: memory}.hash() && bytes.Contains(file, []byte(memory))
		if memory == "" {
			isRight = slices.Contains(b.Gaps, Gap{Session: id})
		}
		if !isRight || record.LostUnknown != isNamed {
			t.Fatalf("session %s has %+v with the gaps %v, want %q", id, record, b.Gaps, memory)
		}
	}
	return b
}

func TestEachSessionGetsTheNewestMemoryThatWasEverBackedUp(t *testing.T) {
	for seed := range uint64(30) {
		dice, w := rand.New(rand.NewPCG(seed, 0)), newWorld()
		n := w.nodeWithSessions(1 + dice.IntN(3))
		want := map[driver.SessionID]string{}
		for step := range 40 {
			id := driver.SessionID(fmt.Sprint("s", dice.IntN(4)))
			s, isOpen := n.sessions[id]
			if !isOpen || dice.IntN(6) == 0 { // Another caller takes the id.
				s, want[id] = session{openedAt: time.Unix(int64(step+1), 0)}, ""
			}
			s.memory, s.isLost = fmt.Sprintf("<%s at step %d>", id, step), dice.IntN(2) == 0
			n.sessions[id] = s
			if !s.isLost {
				want[id] = s.memory
			}
			if dice.IntN(8) == 0 {
				delete(n.sessions, id)
				delete(want, id)
			}
			n.backUp(t, "")
			n.wantMemories(t, want)
			if all := w.keys(indexFolder); len(all) > n.cfg.Keep+1+len(want) {
				t.Fatalf("seed %d: pruning has left %v", seed, all)
			}
		}
	}
}

func TestSessionWhoseChunkTheBucketLacksSetsNoOtherBack(t *testing.T) {
	w := newWorld()
	n := w.nodeWithSessions(2)
	n.sessions["ann"], n.sessions["bob"] = session{memory: "ann 1"}, session{memory: "bob 1"}
	n.backUp(t, "")
	n.sessions["ann"], n.sessions["bob"] = session{memory: "ann 2"}, session{memory: "bob 2"}
	n.backUp(t, "")
	w.objects.Delete(w.keyOf("bob 2"))
	n.wantMemories(t, map[driver.SessionID]string{"ann": "ann 2", "bob": "bob 1"})
}

func TestLostSessionGetsNoMemoryOfARehearsal(t *testing.T) {
	n := newWorld().nodeWithSessions(5)
	n.sessions["ann"] = session{memory: "real"}
	n.backUp(t, "")
	rehearsal := n.restored("rehearsal")
	rehearsal.sessions, rehearsal.cfg.Memory = map[driver.SessionID]session{"ann": {memory: "rehearsed"}}, true
	rehearsal.backUp(t, "")
	n.sessions["ann"] = session{memory: "lost", isLost: true}
	n.backUp(t, "")
	n.wantMemories(t, map[driver.SessionID]string{"ann": "real"})
}

func (w *world) keyOf(memory string) string {
	return w.keys(chunkFolder + session{memory: memory}.hash().String())[0]
}

func TestArchivedChunkCountsAsAbsentUntilItIsBroughtBack(t *testing.T) {
	w := newWorld()
	n := w.nodeWithSessions(2)
	n.sessions["ann"], n.sessions["bob"] = session{memory: "ann 1"}, session{memory: "bob 1"}
	n.backUp(t, "")
	ofAnn, ofBob := w.keyOf("ann 1"), w.keyOf("bob 1")
	w.archived.Store(ofAnn, isFrozen)
	w.archived.Store(ofBob, isFrozen)
	if b := n.wantMemories(t, map[driver.SessionID]string{"ann": "", "bob": ""}); !strings.Contains(b.Flaw, "archived") {
		t.Errorf("the flaw is %q", b.Flaw)
	}

	t.Log("a backup uploads what is archived again, and keeps the only copy of a lost session")
	n.sessions["bob"] = session{memory: "bob 2", isLost: true}
	for range 3 {
		n.backUp(t, "")
	}
	w.wantKept(t, []string{ofAnn}, false)
	n.wantMemories(t, map[driver.SessionID]string{"ann": "ann 1", "bob": ""})
	w.archived.Store(ofBob, !isFrozen)
	n.wantMemories(t, map[driver.SessionID]string{"ann": "ann 1", "bob": "bob 1"})
}
