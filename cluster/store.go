package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/boltfile"
)

const (
	// logRoom is how much the log can grow while the disk is full: some thousand entries
	// without which sessions couldn't go on, such as a new home after a worker's death. The
	// log takes up to twice as much of the disk in advance.
	logRoom = 2 << 20
	// rewrites is how many times the size of the largest entry is reserved on top of logRoom. bbolt keeps up to four
	// entries in its last leaf, however large they are, and each of the next four appends may copy that leaf to new pages.
	rewrites = 4 * 4
	// diskRetry is the pause before a write is tried again that the disk refused.
	diskRetry = 200 * time.Millisecond
)

// store is Raft's log and its stable values on disk. Raft 1.8.0 panics when it can't save its term or
// read its log, and a follower that can't append forgets what it has. So none of these calls returns
// an error to Raft. While the disk refuses to write, they wait: Raft does nothing meanwhile, and the
// registry is read from memory. Only the write of a leader's new entries may fail: Raft then tells
// their callers, and becomes a follower. To lead again Raft saves a term, and that write waits until
// there's room for entries.
//
// A file that is damaged, and a disk that refuses before the node is open, end the node. Then
// a call never returns: runtime.Goexit ends Raft's goroutine. Its deferred functions answer
// the callers that wait, and nothing after them runs.
type store struct {
	bolt    *checkedBolt
	file    *os.File // bolt's own
	tail    *logTail
	hasTail func() bool // reports whether entries may go to the tail; set before raft is
	fail    func(error) // doesn't block
	health  *diskHealth
	ending  <-chan struct{}           // closed when the node is to end
	raft    atomic.Pointer[raft.Raft] // nil: the node isn't open yet
	faulted atomic.Bool               // a fault may have left bolt's locks taken

	// The node never votes in the term that it had at its start, so no stored vote has to be trusted. Votes are
	// still written, for programs of format 1.
	startTerm uint64
	candidate atomic.Pointer[[]byte] // of the last vote; nil: there was none since the start

	mu        sync.Mutex // held while the file is written; guards all below
	room      *boltfile.Reserve
	unsettled bool // a write has failed since boltfile.Settle
}

// StoreLogs implements [raft.LogStore].
func (s *store) StoreLogs(logs []*raft.Log) error {
	s.widenRoom(logs)
	write := func() error { return s.tail.appendToBolt(logs) }
	if s.raft.Load() != nil && s.hasTail() && s.health.trouble() == nil {
		write = func() error { return s.tail.append(logs) }
	}
	if r := s.raft.Load(); r != nil && r.State() == raft.Leader { // only a leader's own entries may fail
		err := s.write(write)
		if boltfile.Refused(err) {
			err = diskError("write", err)
			s.health.refuse(err)
			return err
		}
		s.must("write", func() error { return err })
		return nil
	}
	s.mustWrite(write)
	return nil
}

// StoreLog implements [raft.LogStore].
func (s *store) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// GetLog implements [raft.LogStore]. Raft asks for entries before the first, which are compacted, and
// after the last, which haven't come yet, to learn that they are missing. A missing entry between the
// first and the last is a fault.
func (s *store) GetLog(index uint64, log *raft.Log) error {
	absent, err := s.readEntry(index, log)
	if errors.Is(err, raft.ErrLogNotFound) && !absent {
		// A new leader may have had the entry removed and stored anew between the reads. No write comes
		// between the reads under the lock.
		s.mu.Lock()
		absent, err = s.readEntry(index, log)
		s.mu.Unlock()
	}
	if absent {
		return err
	}
	s.must(fmt.Sprintf("read entry %d of", index), func() error { return err })
	return nil
}

// readEntry reads an entry. absent says that the entry is missing since it lies outside the log.
func (s *store) readEntry(index uint64, log *raft.Log) (absent bool, err error) {
	if s.tail.read(index, log) {
		return false, nil
	}
	err = s.guarded(func() error { return s.bolt.GetLog(index, log) })
	return errors.Is(err, raft.ErrLogNotFound) && s.outside(index), err
}

func (s *store) outside(index uint64) bool {
	first, err := s.FirstIndex()
	if err != nil {
		return false
	}
	last, err := s.LastIndex()
	return err == nil && (index < first || index > last)
}

// FirstIndex implements [raft.LogStore].
func (s *store) FirstIndex() (first uint64, err error) {
	ofTail, _ := s.tail.bounds()
	err = s.guarded(func() error {
		first, err = s.bolt.FirstIndex()
		return err
	})
	return cmp.Or(first, ofTail), err
}

// LastIndex implements [raft.LogStore].
func (s *store) LastIndex() (last uint64, err error) {
	if _, ofTail := s.tail.bounds(); ofTail != 0 {
		return ofTail, nil
	}
	err = s.guarded(func() error {
		last, err = s.bolt.LastIndex()
		return err
	})
	return last, err
}

// DeleteRange implements [raft.LogStore]. Raft copes with its errors, and tries again later.
// A damaged file ends the node all the same.
func (s *store) DeleteRange(first, last uint64) error {
	err := s.write(func() error { return s.tail.deleteRange(first, last) })
	if err != nil && !boltfile.Refused(err) {
		s.fail(diskError("compact", err))
	}
	return err
}

// Set implements [raft.StableStore].
func (s *store) Set(key, value []byte) error {
	s.mustWrite(func() error { return s.bolt.Set(key, value) })
	if string(key) == lastVoteCandidate {
		s.candidate.Store(new(slices.Clone(value)))
	}
	return nil
}

// SetUint64 implements [raft.StableStore].
func (s *store) SetUint64(key []byte, value uint64) error {
	s.mustWrite(func() error {
		if string(key) == currentTerm {
			return s.tail.setTerm(value)
		}
		return s.bolt.SetUint64(key, value)
	})
	return nil
}

// Get implements [raft.StableStore].
func (s *store) Get(key []byte) (value []byte, err error) {
	if string(key) == lastVoteCandidate {
		return *cmp.Or(s.candidate.Load(), new([]byte("nobody"))), nil
	}
	err = s.guarded(func() error {
		value, err = s.bolt.Get(key)
		return err
	})
	return value, err
}

// GetUint64 implements [raft.StableStore].
func (s *store) GetUint64(key []byte) (value uint64, err error) {
	if string(key) == lastVoteTerm && s.candidate.Load() == nil {
		return s.startTerm, nil
	}
	err = s.guarded(func() error {
		value, err = s.bolt.GetUint64(key)
		return err
	})
	return value, err
}

// must returns only when do succeeds. Otherwise it ends the node and the calling goroutine.
func (s *store) must(verb string, do func() error) {
	if err := s.guarded(do); err != nil {
		s.fail(diskError(verb, err))
		runtime.Goexit()
	}
}

// close closes the file. After a fault, closing might block for ever, since bbolt's locks may be
// taken. So the file then stays open until the process ends.
func (s *store) close() error {
	if s.faulted.Load() {
		return boltfile.ErrTorn
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.guarded(func() error {
		if s.tail.file != nil && s.settle() == nil {
			_ = s.tail.restart(closedMark) // If bolt refuses the entries, the next start finds them in the tail's file.
		}
		return errors.Join(s.tail.close(), s.bolt.Close())
	})
}

// guarded runs do on the file, and remembers a fault: bbolt reads through memory, where a file that
// became shorter, or a block that can't be read, shows as a memory fault.
func (s *store) guarded(do func() error) error {
	err := boltfile.Guard(do)
	if errors.Is(err, boltfile.ErrTorn) {
		s.faulted.Store(true)
	}
	return err
}
