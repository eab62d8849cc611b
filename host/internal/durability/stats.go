package durability

import (
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
)

// counters are the totals since the host's start.
type counters struct {
	checkpoints, failedCheckpoints, writtenBytes, wakes, movesFromBusyHomes, lostCalls, uncountedLosses atomic.Uint64
}

// MemoryStats are the figures of this node's sessions that use their memory.
type MemoryStats struct {
	Awake, Asleep int
	Bytes         int64         // the sum of their checkpoints' sizes; a shared chunk counts each time
	LackingKeys   int           // sessions whose checkpoint lacks keys that can't be pickled
	Unloadable    int           // sessions whose checkpoint could not be loaded at the last attempt
	OldestUnsaved time.Duration // the age of the oldest change that no checkpoint has; zero: there's none

	Checkpoints       uint64
	FailedCheckpoints uint64 // without those that are tried again at once, or whose worker is lost
	WrittenBytes      uint64 // of new chunks
	Wakes             uint64 // loads of a session's memory into a worker, apart from its first use
	Moves             uint64 // of sessions from a busy home to a free worker
	LostCalls         uint64
	UncountedLosses   uint64 // wakes that may lack calls which no host has counted
}

// Stats reads the record of each session that uses its memory. It waits for no checkpoint.
func (k *Keeper) Stats() MemoryStats {
	s := MemoryStats{
		Checkpoints: k.count.checkpoints.Load(), FailedCheckpoints: k.count.failedCheckpoints.Load(), WrittenBytes: k.count.writtenBytes.Load(),
		Wakes: k.count.wakes.Load(), Moves: k.count.movesFromBusyHomes.Load(),
		LostCalls: k.count.lostCalls.Load(), UncountedLosses: k.count.uncountedLosses.Load(),
	}
	if k.records == nil {
		return s
	}
	for _, row := range k.records.Rows() {
		if k.sessions.Find(row.Session) == nil { // Another node has it.
			continue
		}
		s.Bytes += row.Size
		if row.LeftOut > 0 {
			s.LackingKeys++
		}
		if row.IsUnloadable() {
			s.Unloadable++
		}
		if d := k.dictOf(row.Session); d != nil {
			s.Awake++
			s.OldestUnsaved = max(s.OldestUnsaved, d.unsavedFor())
		} else {
			s.Asleep++
		}
	}
	return s
}

// unsavedFor is the age of the oldest change that no recorded checkpoint has; zero: there's none.
func (d *dict) unsavedFor() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.made.changes == d.saved.changes {
		return 0
	}
	return time.Since(d.unsavedSince)
}

// MemoryStatus is what operators see of a session's memory. host.SessionMemory explains the fields.
type MemoryStatus struct {
	Size            uint64
	CheckpointAt    time.Time
	Nodes           []string
	Asleep          bool
	UnpicklableKeys int
	LostCalls       uint64
	MayHaveLostMore bool
	CheckpointsFail bool
	Unloadable      bool
}

// Status describes the memory of a session of any node. It reports false if the session has never used its memory.
func (k *Keeper) Status(s driver.Session, isOwnedElsewhere bool) (MemoryStatus, bool) {
	if k.records == nil {
		return MemoryStatus{}, false
	}
	row, _ := k.records.Row(s.ID)
	if !row.Exists() {
		return MemoryStatus{}, false
	}
	status := MemoryStatus{Size: uint64(max(row.Size, 0)), Nodes: row.Nodes, UnpicklableKeys: int(row.LeftOut), LostCalls: row.Lost}
	if !row.Manifest.IsZero() {
		status.CheckpointAt = row.TakenAt
	}
	// After a move, or a restart of the host, the record names a worker that doesn't have the dict any more.
	status.Asleep = row.Worker == "" || row.IsUnloadable() || s.Home == ""
	if !isOwnedElsewhere {
		status.Asleep = k.dictOf(s.ID) == nil
	}
	status.MayHaveLostMore = row.LostUnknown || (status.Asleep && hasUncountedCalls(row.Record))
	status.CheckpointsFail = row.Failing && !status.Asleep
	status.Unloadable = row.IsUnloadable()
	return status, true
}

// SizeOf is the size of a session's last checkpoint; zero: it has none.
func (k *Keeper) SizeOf(id driver.SessionID) int64 {
	if k.records == nil {
		return 0
	}
	row, _ := k.records.Row(id)
	return row.Size
}
