package cluster

import (
	"sync"

	"github.com/hashicorp/raft"
)

const (
	// markEvery is how many bytes lie between two marks of a logSize.
	markEvery = 1 << 20
	// entryOverhead is about what an entry takes in the file beside its data.
	entryOverhead = 64
)

// logSize knows how many bytes the entries of a log have, to within markEvery. Raft counts
// entries only, and one entry may have 256 KiB.
type logSize struct {
	mu      sync.Mutex    // guards all below
	written uint64        // bytes of all entries that were ever added here
	marks   []logMark     // by index
	grown   chan struct{} // capacity 1; see add
}

// logMark is a place in the log.
type logMark struct {
	index  uint64 // of an entry
	before uint64 // bytes written before that entry
}

func newLogSize() *logSize { return &logSize{grown: make(chan struct{}, 1)} }

// add counts an entry. grown receives after each markEvery bytes.
func (s *logSize) add(l *raft.Log) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.marks) > 0 && s.marks[len(s.marks)-1].index >= l.Index {
		s.marks = s.marks[:len(s.marks)-1] // a new leader replaces what a former leader wrote
	}
	if last := len(s.marks) - 1; last < 0 || s.written-s.marks[last].before >= markEvery {
		s.marks = append(s.marks, logMark{l.Index, s.written})
		if last >= 0 {
			select {
			case s.grown <- struct{}{}:
			default:
			}
		}
	}
	s.written += uint64(len(l.Data)+len(l.Extensions)) + entryOverhead
}

// after is about how many bytes the entries after an index have.
func (s *logSize) after(index uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.marks {
		if m.index > index {
			return s.written - m.before
		}
	}
	return 0
}

// lastEntries returns how many entries at the log's end fit into the given bytes, but no more than
// most. last is the index of the log's last entry.
func (s *logSize) lastEntries(bytes, last, most uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, m := range s.marks {
		if s.written-m.before > bytes {
			continue
		}
		if i == 0 || m.index > last { // the whole log is shorter
			return most
		}
		return min(last-m.index+1, most)
	}
	return most
}

// forget drops the marks of entries before an index, which the log hasn't any more.
func (s *logSize) forget(before uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	gone := 0
	for gone < len(s.marks) && s.marks[gone].index < before {
		gone++
	}
	s.marks = append([]logMark(nil), s.marks[gone:]...)
}

// sizedLog counts what is written to a log.
type sizedLog struct {
	logStore

	size *logSize
}

// StoreLogs implements [raft.LogStore].
func (s *sizedLog) StoreLogs(all []*raft.Log) error {
	if err := s.logStore.StoreLogs(all); err != nil {
		return err
	}
	for _, l := range all {
		s.size.add(l)
	}
	return nil
}

// StoreLog implements [raft.LogStore].
func (s *sizedLog) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }
