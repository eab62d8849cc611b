package cluster

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/snakepit-go/snakepit/internal/boltfile"
)

// logsBucket is where raft-boltdb keeps the entries.
const logsBucket = "logs"

// logLoss says what a log lacks of the entries that it has had.
type logLoss string

const (
	lostNothing    logLoss = ""
	lostLastAppend logLoss = "last append" // which a power cut may have torn before it was acknowledged
	lostMore       logLoss = "more"
	lostAll        logLoss = "all" // with the whole directory, so no survey finds it: see [BeginAfterLoss]
)

// logSurvey is what a start finds in the files of the log.
type logSurvey struct {
	isNew     bool // the node has never had a log
	isFormat1 bool // an earlier program has written last: there's no footer, and entries may lack a checksum

	snapshot raft.SnapshotMeta // the newest good one; zero: there is none
	entries  []*raft.Log       // all sound ones after the snapshot, by index

	boltDamage   error
	boltMark     uint64
	boltTerm     uint64
	boltLast     uint64
	isBoltUneven bool // it has a hole that the snapshot covers

	tailDamage error
	footer     *tailFooter // nil: there is no sound one
	tail       tailRecords
}

// surveyLog reads the whole log, which is short. Raft would find a hole on a goroutine of its own, and panic.
// boltDamage says why bolt isn't open.
func (d *disk) surveyLog(boltDamage error) (*logSurvey, error) {
	s := &logSurvey{isNew: d.identity.Ahead, isFormat1: d.identity.Format < diskFormat, boltDamage: boltDamage}
	if d.newest != nil {
		s.snapshot = *d.newest
	}
	if s.isFormat1 && d.bolt == nil && s.snapshot.Term == restoredTerm { // A restore of format 1 may write no log.
		s.isNew = true
	}
	if d.bolt != nil {
		s.boltDamage = d.bolt.guarded(func() error { return d.surveyBolt(s) })
	}
	if s.boltDamage != nil {
		if err := s.salvageBolt(d.path(logFile)); err != nil {
			return nil, err
		}
	}
	content, err := os.ReadFile(d.path(tailFileName))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	s.surveyTail(content)
	return s, nil
}

// surveyBolt returns bolt's first damage.
func (d *disk) surveyBolt(s *logSurvey) (err error) {
	bolt := d.bolt.bolt
	mark, hasSum, err := bolt.number([]byte(tailMarkKey))
	if err != nil && (!s.isFormat1 || !errors.Is(err, raftboltdb.ErrKeyNotFound)) {
		return fmt.Errorf("the tail's mark: %w", err)
	}
	s.boltMark, s.isFormat1 = mark, s.isFormat1 || !hasSum
	if s.boltTerm, err = bolt.GetUint64([]byte(currentTerm)); err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return err
	}
	first, last, err := d.bounds()
	if err != nil {
		return err
	}
	s.boltLast = last
	if last == 0 && d.newest == nil && d.identity.Cluster != "" && !d.identity.Owed.isSet() {
		return errors.New("there is neither an entry nor a snapshot")
	}
	if first > s.snapshot.Index+1 {
		return fmt.Errorf("the log begins at entry %d, and the newest good snapshot ends at %d", first, s.snapshot.Index)
	}
	return d.surveyEntries(s, max(first, 1), last)
}

// surveyEntries takes a hole that the snapshot covers for no damage: earlier versions left one when a node was
// sent a snapshot.
func (d *disk) surveyEntries(s *logSurvey, first, last uint64) error {
	bolt := &checkedBolt{BoltStore: d.bolt.bolt.BoltStore, isFormat1: s.isFormat1}
	for i := first; i <= last; i++ {
		entry := &raft.Log{}
		err := bolt.GetLog(i, entry)
		if errors.Is(err, raft.ErrLogNotFound) && i <= s.snapshot.Index {
			s.isBoltUneven, i = true, s.snapshot.Index
			continue
		}
		if err != nil {
			return fmt.Errorf("entry %d of %d to %d: %w", i, first, last, err)
		}
		d.size.add(entry)
		s.add(entry)
	}
	return nil
}

func (s *logSurvey) add(entry *raft.Log) {
	if entry.Index > s.snapshot.Index {
		s.entries = append(s.entries, entry)
	}
}

// salvageBolt takes the sound entries of a damaged file.
func (s *logSurvey) salvageBolt(path string) error {
	s.entries = nil
	err := boltfile.Salvage(path, logsBucket, func(key, value []byte) {
		entry := &raft.Log{}
		isRead := len(key) == numberSize && codec.NewDecoder(bytes.NewReader(value), &codec.MsgpackHandle{}).Decode(entry) == nil
		if isRead && checkEntry(entry, binary.BigEndian.Uint64(key), s.isFormat1) == nil {
			s.add(entry)
		}
	})
	slices.SortFunc(s.entries, func(a, b *raft.Log) int { return cmp.Compare(a.Index, b.Index) })
	return err
}

// surveyTail adds the tail's entries, which replace bolt's from their first index on.
func (s *logSurvey) surveyTail(content []byte) {
	mark := s.boltMark
	if !s.isFormat1 {
		s.footer = readTailFooter(content)
	}
	if s.footer != nil {
		mark = s.footer.Mark
	}
	if mark > closedMark {
		s.tail = readTailRecords(content, mark)
	}
	if len(s.tail.entries) > 0 {
		s.entries = slices.DeleteFunc(s.entries, func(l *raft.Log) bool { return l.Index >= s.tail.entries[0].Index })
	}
	for _, entry := range s.tail.entries {
		s.add(entry)
	}
	isExpected := !s.isFormat1 || mark > closedMark
	switch {
	case !isExpected:
	case len(content) != tailSize:
		s.tailDamage = errors.New("it's missing, or cut short")
	case s.footer == nil && !s.isFormat1:
		s.tailDamage = errors.New("its footer is damaged")
	case s.footer == nil && bytes.Count(content, []byte{0}) == tailSize:
		s.tailDamage = errors.New("it's blank")
	case s.tail.hasGap:
		s.tailDamage = errors.New("a record before its last one is damaged")
	}
}

// unbroken returns the entries that follow the snapshot without a gap.
func (s *logSurvey) unbroken() []*raft.Log {
	next := s.snapshot.Index + 1
	for i, entry := range s.entries {
		if entry.Index != next {
			return s.entries[:i]
		}
		next++
	}
	return s.entries
}

// last returns the index and the term that the snapshot and the unbroken entries reach.
func (s *logSurvey) last() *raft.Log {
	if entries := s.unbroken(); len(entries) > 0 {
		return entries[len(entries)-1]
	}
	return &raft.Log{Index: s.snapshot.Index, Term: s.snapshot.Term}
}

// loss compares what is there with the footer. Without a footer, only a sound bolt can say that nothing is lost.
func (s *logSurvey) loss() logLoss {
	switch reached := s.last().Index; {
	case s.isNew:
		return lostNothing
	case s.footer != nil && reached >= s.footer.Last:
		return lostNothing
	case s.footer != nil && reached >= s.footer.Synced:
		return lostLastAppend
	case s.footer != nil, s.boltDamage != nil:
		return lostMore
	case s.boltMark <= closedMark:
		return lostNothing
	case s.tailDamage != nil:
		return lostMore
	case s.tail.endsBadly:
		return lostLastAppend
	}
	return lostNothing
}

// damage says what is wrong with the files, or is nil.
func (s *logSurvey) damage() error {
	switch {
	case s.isNew:
		return nil
	case s.boltDamage != nil:
		return fmt.Errorf("%s: %w", logFile, s.boltDamage)
	case s.tailDamage != nil:
		return fmt.Errorf("%s: %w", tailFileName, s.tailDamage)
	case s.loss() == lostNothing:
		return nil
	case s.footer == nil:
		return fmt.Errorf("%s: its last record is incomplete", tailFileName)
	}
	return fmt.Errorf("the log ends at entry %d, and has had %d", s.last().Index, s.footer.Last)
}

// canGoOnInPlace reports whether bolt and the tail's entries make one sound log that reaches the snapshot.
func (s *logSurvey) canGoOnInPlace() bool {
	if s.boltDamage != nil || s.tailDamage != nil || s.isBoltUneven || (s.isFormat1 && s.boltLast > 0) {
		return false
	}
	last := s.boltLast
	if tail := s.tail.entries; len(tail) > 0 {
		if tail[0].Index > cmp.Or(last, s.snapshot.Index)+1 {
			return false
		}
		last = tail[len(tail)-1].Index
	}
	return last == 0 || (last >= s.boltLast && last == s.last().Index)
}

// term returns the highest term that any file knows.
func (s *logSurvey) term() uint64 {
	term := max(s.boltTerm, s.snapshot.Term)
	if s.footer != nil {
		term = max(term, s.footer.Term)
	}
	if len(s.entries) > 0 {
		term = max(term, s.entries[len(s.entries)-1].Term)
	}
	return term
}

// configuration returns the newest one that is left, and its index.
func (s *logSurvey) configuration() (raft.Configuration, uint64) {
	for _, entry := range slices.Backward(s.entries) {
		if isConfiguration(entry) {
			return raft.DecodeConfiguration(entry.Data), entry.Index
		}
	}
	return s.snapshot.Configuration, s.snapshot.ConfigurationIndex
}

// nextFooter returns the footer with which the node goes on.
func (s *logSurvey) nextFooter(id identity) tailFooter {
	servers, _ := s.configuration()
	footer := tailFooter{Mark: closedMark, Term: s.term(), IsSoleVoter: isSoleVoter(servers, raft.ServerID(id.ID))}.endingAt(s.last())
	if footer.Last == 0 && !id.Member { // The first start has ended early. With a term, Raft wouldn't begin anew.
		footer.Term = 0
	}
	return footer
}

func isSoleVoter(c raft.Configuration, self raft.ServerID) bool {
	voters := slices.DeleteFunc(slices.Clone(c.Servers), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
	return len(voters) == 1 && voters[0].ID == self
}
