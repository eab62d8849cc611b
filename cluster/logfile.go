package cluster

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	logFile  = "raft.db"
	lockWait = time.Second // for another process that is about to end
)

// currentTerm is the key under which Raft keeps its term.
const currentTerm = "CurrentTerm"

// openLog opens the log. If the file or its tail is torn, damage says why. The log
// is opened before all else in the directory, since its lock keeps other processes out.
func (d *disk) openLog() (damage, err error) {
	err = boltfile.Check(d.path(logFile))
	if errors.Is(err, boltfile.ErrTorn) {
		return err, nil
	}
	if err != nil {
		return nil, d.inUse(err)
	}
	if err := d.openBolt(); err != nil {
		return nil, err
	}
	err = d.bolt.guarded(d.bolt.tail.recover)
	if errors.Is(err, errTailDamaged) || errors.Is(err, boltfile.ErrTorn) {
		return err, nil
	}
	if err != nil {
		return nil, firstOf(err, d.close())
	}
	return nil, nil
}

// mendLog begins a new log in place of a damaged log, and makes the log fit the snapshot. known says
// that the node has run in this directory before, so that an empty log counts as lost.
func (d *disk) mendLog(damage error, known bool) error {
	if damage == nil {
		damage = d.checkLog()
	}
	if damage != nil && d.identity.Member {
		return d.memberLost(damage)
	}
	if damage != nil {
		if err := d.close(); err != nil && !errors.Is(err, boltfile.ErrTorn) {
			return err
		}
		if err := d.setLogAside(damage); err != nil {
			return err
		}
		if err := d.openBolt(); err != nil {
			return err
		}
	}
	return d.fitLogToSnapshot(known)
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
	d.bolt = &store{bolt: bolt, file: file, tail: &logTail{path: d.path(tailFileName), bolt: bolt}, fail: d.fail, health: &d.health, room: boltfile.NewReserve(file, logRoom)}
	return nil
}

// setLogAside renames a damaged log. The new generation is on disk before that: if this
// process ends in between, no epoch comes twice all the same.
func (d *disk) setLogAside(damage error) error {
	if err := d.raiseGeneration(); err != nil {
		return err
	}
	to, err := boltfile.SetAside(d.path(logFile))
	if err != nil {
		return err
	}
	d.setAside(d.path(logFile), to, damage)
	return nil
}

// fitLogToSnapshot makes the log begin where the newest snapshot ends.
func (d *disk) fitLogToSnapshot(known bool) error {
	empty, err := d.logIsEmpty()
	if err != nil {
		return err
	}
	if empty && d.identity.Member {
		return d.memberLost(errors.New("the log is empty"))
	}
	if empty && (known || d.newest != nil) {
		if err := d.raiseGeneration(); err != nil {
			return err
		}
	}
	if d.newest == nil {
		return nil
	}
	if empty {
		// The terms of new entries must not be lower than the snapshot's.
		return d.bolt.bolt.SetUint64([]byte(currentTerm), d.newest.Term)
	}
	return d.dropCovered()
}

// dropCovered removes a log that ends before the snapshot does: what Raft appends
// would leave a hole.
func (d *disk) dropCovered() error {
	first, last, err := d.bounds()
	if err != nil || last == 0 || last >= d.newest.Index {
		return err
	}
	return d.bolt.bolt.DeleteRange(first, last)
}

func (d *disk) logIsEmpty() (bool, error) {
	term, err := d.bolt.GetUint64([]byte(currentTerm))
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return false, err
	}
	_, last, err := d.bounds()
	return term == 0 && last == 0, err
}

func (d *disk) bounds() (first, last uint64, err error) {
	if first, err = d.bolt.FirstIndex(); err != nil {
		return 0, 0, err
	}
	last, err = d.bolt.LastIndex()
	return first, last, err
}

// checkLog reads the whole log, which is short, and says what is wrong with it. Raft would
// find a hole on a goroutine of its own, and panic. With 10,000 sessions that takes 30 ms.
//
// A hole that the newest snapshot covers is no damage: earlier versions left such a hole when a node
// was sent a snapshot. The log begins after the snapshot then.
func (d *disk) checkLog() error {
	return d.bolt.guarded(func() error {
		first, last, err := d.bounds()
		if err != nil {
			return err
		}
		if last == 0 {
			return d.checkEmpty()
		}
		if first > d.snapshotIndex()+1 {
			return fmt.Errorf("the log begins at entry %d, and the newest snapshot ends at %d", first, d.snapshotIndex())
		}
		for i := first; i <= last; i++ {
			var entry raft.Log
			err := d.bolt.bolt.GetLog(i, &entry)
			if errors.Is(err, raft.ErrLogNotFound) && i <= d.snapshotIndex() {
				if err := d.bolt.bolt.DeleteRange(first, d.snapshotIndex()); err != nil {
					return err
				}
				first = d.snapshotIndex() + 1
				i = d.snapshotIndex() // the loop goes on at first
				continue
			}
			if err != nil {
				return fmt.Errorf("entry %d of %d to %d: %w", i, first, last, err)
			}
			if entry.Index != i {
				return fmt.Errorf("entry %d of the log calls itself %d", i, entry.Index)
			}
			d.size.add(&entry)
		}
		return nil
	})
}

// checkEmpty refuses a log that has a term and nothing else: its node ended in the middle
// of its first start.
func (d *disk) checkEmpty() error {
	empty, err := d.logIsEmpty()
	if err == nil && !empty && d.newest == nil {
		err = errors.New("the log has a term, and neither an entry nor a snapshot")
	}
	return err
}

func (d *disk) snapshotIndex() uint64 {
	if d.newest == nil {
		return 0
	}
	return d.newest.Index
}

func (d *disk) inUse(err error) error {
	if errors.Is(err, bolterrors.ErrTimeout) || errors.Is(err, boltfile.ErrLocked) {
		return errdefs.New(errdefs.Conflict, "another process uses %s", d.path(logFile))
	}
	return err
}
