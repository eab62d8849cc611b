package cluster

import (
	"errors"
	"os"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	logFile     = "raft.db"
	nextLogFile = logFile + ".next" // while it's rebuilt
	lockWait    = time.Second       // for another process that is about to end
)

// The keys under which Raft keeps its term and its vote.
const (
	currentTerm       = "CurrentTerm"
	lastVoteTerm      = "LastVoteTerm"
	lastVoteCandidate = "LastVoteCand"
)

// openLog opens bolt, unless damage says why it can't be used. The log is opened before all else in the
// directory, since its lock keeps other processes out.
func (d *disk) openLog(isNew bool) (damage, err error) {
	st, err := os.Stat(d.path(logFile))
	if !isNew && (errors.Is(err, os.ErrNotExist) || (err == nil && st.Size() == 0)) {
		return errors.New("it's missing or empty"), nil
	}
	err = boltfile.Check(d.path(logFile))
	if errors.Is(err, boltfile.ErrTorn) {
		return err, nil
	}
	if err != nil {
		return nil, d.inUse(err)
	}
	return nil, d.openBolt()
}

func (d *disk) openBolt() error {
	var file *os.File
	open := func(path string, flag int, mode os.FileMode) (f *os.File, err error) {
		f, err = os.OpenFile(path, flag, mode)
		file = f
		return f, err
	}
	// Without the two options for the freelist, a write takes about five times as long once the log
	// has been compacted. The file never shrinks: free pages are used again, and it grows to about
	// twice the entries that it holds.
	bolt, err := raftboltdb.New(raftboltdb.Options{
		Path:                    d.path(logFile),
		BoltOptions:             &bbolt.Options{NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, Timeout: lockWait, OpenFile: open},
		MsgpackUseNewTimeFormat: true,
	})
	if err != nil {
		return d.inUse(err)
	}
	d.size = newLogSize()
	checked := &checkedBolt{BoltStore: bolt}
	tail := &logTail{self: raft.ServerID(d.identity.ID), bolt: checked}
	d.bolt = &store{bolt: checked, file: file, tail: tail, fail: d.fail, health: &d.health, room: boltfile.NewReserve(file, logRoom)}
	return nil
}

// beginLog leaves both files of the log open and sound, with the newest snapshot and the entries that follow it.
func (d *disk) beginLog(s *logSurvey) error {
	footer := s.nextFooter(d.identity)
	store := d.storeTail
	if !s.canGoOnInPlace() {
		store = d.rebuildBolt
	}
	if err := store(s, footer.Term); err != nil {
		return err
	}
	d.bolt.startTerm = footer.Term
	if s.tailDamage != nil {
		if err := d.setFileAside(tailFileName, s.tailDamage); err != nil {
			return err
		}
	}
	if s.footer == nil || s.tailDamage != nil {
		if err := createTailFile(d.path(tailFileName), footer); err != nil {
			return err
		}
	}
	if err := d.bolt.tail.open(d.path(tailFileName), footer); err != nil {
		return err
	}
	return d.change(func(id *identity) { id.Format, id.Ahead = diskFormat, false })
}

// storeTail moves the entries in the tail of a process that has died to bolt.
func (d *disk) storeTail(s *logSurvey, term uint64) error {
	if len(s.tail.entries) > 0 {
		if err := d.bolt.bolt.StoreLogs(s.tail.entries); err != nil {
			return err
		}
	}
	for _, l := range s.tail.entries {
		d.size.add(l)
	}
	if term == s.boltTerm {
		return nil
	}
	return d.bolt.bolt.SetUint64([]byte(currentTerm), term)
}

// rebuildBolt replaces bolt's file by one that has the entries which follow the newest snapshot without a gap.
func (d *disk) rebuildBolt(s *logSurvey, term uint64) error {
	path, entries := d.path(logFile), s.unbroken()
	next := d.path(nextLogFile)
	if err := writeBolt(next, entries, term); err != nil {
		return err
	}
	if err := d.close(); err != nil && !errors.Is(err, boltfile.ErrTorn) {
		return err
	}
	if s.boltDamage != nil {
		if err := d.setFileAside(logFile, s.boltDamage); err != nil {
			return err
		}
	}
	if err := errors.Join(os.Rename(next, path), files.SyncDir(d.dir)); err != nil {
		return err
	}
	if err := d.openBolt(); err != nil {
		return err
	}
	for _, l := range entries {
		d.size.add(l)
	}
	return nil
}

func writeBolt(path string, entries []*raft.Log, term uint64) error {
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	file, err := raftboltdb.New(raftboltdb.Options{Path: path, NoSync: true, MsgpackUseNewTimeFormat: true})
	if err != nil {
		return err
	}
	bolt := &checkedBolt{BoltStore: file}
	return errors.Join(
		bolt.StoreLogs(entries), bolt.SetUint64([]byte(currentTerm), term), bolt.SetUint64([]byte(tailMarkKey), closedMark),
		bolt.Sync(), bolt.Close(),
	)
}

// setFileAside renames a damaged file, if it's there.
func (d *disk) setFileAside(name string, damage error) error {
	to, err := boltfile.SetAside(d.path(name))
	if errors.Is(err, os.ErrNotExist) {
		d.log.Error("file of the registry is missing", "file", d.path(name))
		return nil
	}
	if err == nil {
		d.setAside(d.path(name), to, damage)
	}
	return err
}

func (d *disk) bounds() (first, last uint64, err error) {
	if first, err = d.bolt.FirstIndex(); err != nil {
		return 0, 0, err
	}
	last, err = d.bolt.LastIndex()
	return first, last, err
}

func (d *disk) inUse(err error) error {
	if errors.Is(err, bolterrors.ErrTimeout) || errors.Is(err, boltfile.ErrLocked) {
		return errdefs.New(errdefs.Conflict, "another process uses %s", d.path(logFile))
	}
	return err
}
