package cluster

import (
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// tailMarkKey is the key under which bolt has the mark of the tail's records. Without it, or with zero, a log of
// format 1 has no tail.
const tailMarkKey = "TailMark"

// logTail has the newest entries of the log, which aren't in bolt yet. A commit of bolt takes two syncs, and an append here
// one. When the file is full, its entries go to bolt together, and so they do when the node ends in good order.
// Each change of the log or the term passes through logTail, which keeps the file's footer true.
//
// The methods that write need store.mu.
type logTail struct {
	self raft.ServerID
	bolt *checkedBolt
	file *tailFile // nil before open

	mu      sync.Mutex  // guards entries, which only the holder of store.mu changes
	entries []*raft.Log // their indices follow each other
}

// open opens the file, whose records are in bolt already, and leaves it with a footer that has closedMark.
func (t *logTail) open(path string, footer tailFooter) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	t.file = &tailFile{file: file, footer: footer}
	return t.restart(closedMark)
}

// append makes entries durable, in the tail if that can take them, and else in bolt. A configuration always goes
// to bolt, so that a node which has lost its tail still knows who votes.
func (t *logTail) append(logs []*raft.Log) error {
	record, err := encodeTailRecord(logs)
	if err != nil || len(logs) == 0 || len(record) > tailSize/2 || slices.ContainsFunc(logs, isConfiguration) {
		return t.appendToBolt(logs)
	}
	if _, last := t.bounds(); !t.file.takes(record) || (last != 0 && logs[0].Index != last+1) {
		if err := t.restart(newTailMark()); err != nil {
			return err
		}
	}
	if err := t.file.append(record, logs); err != nil {
		return t.appendToBolt(logs) // That voids the record, or fails too.
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range logs {
		t.entries = append(t.entries, new(*l)) // l lies in a future, which keeps the entry's outcomes
	}
	return nil
}

func isConfiguration(l *raft.Log) bool { return l.Type == raft.LogConfiguration }

func (t *logTail) appendToBolt(logs []*raft.Log) error {
	if err := t.empty(); err != nil {
		return err
	}
	if err := t.bolt.StoreLogs(logs); err != nil {
		return err
	}
	footer := t.file.footer
	for _, l := range logs {
		footer = footer.endingAt(l)
		if isConfiguration(l) {
			footer.IsSoleVoter = isSoleVoter(raft.DecodeConfiguration(l.Data), t.self)
		}
	}
	return t.file.sync(footer)
}

// deleteRange removes the log's first entries, which a snapshot has, or its last ones, which a new leader replaces.
func (t *logTail) deleteRange(first, last uint64) error {
	if err := t.empty(); err != nil {
		return err
	}
	var kept raft.Log
	if last >= t.file.footer.Last && t.bolt.GetLog(first-1, &kept) == nil {
		if err := t.file.sync(t.file.footer.endingAt(&kept)); err != nil {
			return err
		}
	}
	return t.bolt.DeleteRange(first, last)
}

// setTerm stores Raft's term in both files.
func (t *logTail) setTerm(term uint64) error {
	if err := t.bolt.SetUint64([]byte(currentTerm), term); err != nil {
		return err
	}
	footer := t.file.footer
	footer.Term = term
	return t.file.sync(footer)
}

// empty moves the entries to bolt, and makes the records in the file void. It comes before each other change of bolt's log,
// since a start after a crash writes those records over that log.
func (t *logTail) empty() error {
	if t.file.end == 0 && !t.file.isUnsure {
		return nil
	}
	return t.restart(newTailMark())
}

func newTailMark() uint64 { return closedMark + 1 + rand.Uint64N(math.MaxUint64-closedMark) } //nolint:gosec // it tells records apart

func (t *logTail) restart(mark uint64) error {
	t.file.isUnsure = true // After an error, nobody knows which mark bolt has.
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
	footer := t.file.footer
	footer.Mark, footer.Synced = mark, footer.Last
	if err := t.file.sync(footer); err != nil {
		return err
	}
	t.file.end, t.file.isUnsure = 0, false
	return nil
}

func (t *logTail) close() error {
	if t.file == nil {
		return nil
	}
	return t.file.file.Close()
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
