package cluster

import (
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"sync"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// tailMarkKey is the key under which bolt has the mark of the tail's records. Without it, or with zero, the log has no tail.
const tailMarkKey = "TailMark"

// logTail has the newest entries of the log, which aren't in bolt yet. A commit of bolt takes two syncs, and an append here
// one. When the file is full, its entries go to bolt together. A node that has ended in good order has no tail.
//
// The methods that write need store.mu.
type logTail struct {
	path string
	bolt *raftboltdb.BoltStore
	file *tailFile // nil: there is none yet

	mu      sync.Mutex  // guards entries, which only the holder of store.mu changes
	entries []*raft.Log // their indices follow each other
}

// recover moves the tail of a process that has died to bolt. It fails with errTailDamaged.
func (t *logTail) recover() error {
	mark, err := t.bolt.GetUint64([]byte(tailMarkKey))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) || (err == nil && mark == 0) {
		return nil
	}
	if err == nil {
		t.entries, err = readTailFile(t.path, mark)
	}
	if err != nil {
		return err
	}
	return t.remove()
}

// append makes entries durable, in the tail if that can take them, and else in bolt.
func (t *logTail) append(logs []*raft.Log) error {
	record, err := encodeTailRecord(logs)
	if err != nil || len(logs) == 0 || len(record) > tailSize/2 || !t.open() {
		return t.appendToBolt(logs)
	}
	if _, last := t.bounds(); !t.file.hasRoomFor(record) || (last != 0 && logs[0].Index != last+1) {
		if err := t.restart(newTailMark()); err != nil {
			return err
		}
	}
	if err := t.file.append(record); err != nil {
		return t.appendToBolt(logs) // The disk may refuse that too, and bolt's error is the one that the store knows.
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range logs {
		t.entries = append(t.entries, new(*l)) // l lies in a future, which keeps the entry's outcomes
	}
	return nil
}

// open reports whether there is a file.
func (t *logTail) open() bool {
	if t.file == nil {
		t.file, _ = createTailFile(t.path) // Without room for the file, bolt takes the entries.
	}
	return t.file != nil
}

func (t *logTail) appendToBolt(logs []*raft.Log) error {
	if err := t.empty(); err != nil {
		return err
	}
	return t.bolt.StoreLogs(logs)
}

// empty moves the entries to bolt, and makes the records in the file void. It comes before each other change of bolt's log,
// since a start after a crash writes those records over that log.
func (t *logTail) empty() error {
	if t.file == nil || t.file.end == 0 {
		return nil
	}
	return t.restart(newTailMark())
}

func newTailMark() uint64 { return 1 + rand.Uint64N(math.MaxUint64) } //nolint:gosec // it tells records apart

func (t *logTail) restart(mark uint64) error {
	if t.file != nil {
		t.file.end = tailSize // After an error, nobody knows which mark bolt has.
	}
	if len(t.entries) > 0 {
		if err := t.bolt.StoreLogs(t.entries); err != nil {
			return err
		}
		t.mu.Lock()
		t.entries = nil
		t.mu.Unlock()
	}
	if err := t.bolt.SetUint64([]byte(tailMarkKey), mark); err != nil {
		return err
	}
	if t.file != nil {
		t.file.mark, t.file.end = mark, 0
	}
	return nil
}

// remove leaves all entries in bolt, and no file.
func (t *logTail) remove() error {
	if err := t.restart(0); err != nil {
		return err
	}
	_ = os.Remove(t.path) // Without a mark the file means nothing, and the next one replaces it.
	return nil
}

func (t *logTail) close() error {
	if t.file == nil {
		return nil
	}
	file := t.file.file
	t.file = nil
	return file.Close()
}

// bounds returns the indices of the first and the last entry; zero: there is none. An entry is in bolt before it leaves
// the tail, so a reader looks here first.
func (t *logTail) bounds() (first, last uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.entries) == 0 {
		return 0, 0
	}
	return t.entries[0].Index, t.entries[len(t.entries)-1].Index
}

// read reports whether the tail has an entry, and copies it to log.
func (t *logTail) read(index uint64, log *raft.Log) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.entries) == 0 || index < t.entries[0].Index || index-t.entries[0].Index >= uint64(len(t.entries)) {
		return false
	}
	*log = *t.entries[index-t.entries[0].Index]
	return true
}
