package durability

import (
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// counters are the totals since the host's start.
type counters struct {
	checkpoints, failedCheckpoints, writtenBytes, wakes, movesFromBusyHomes, lostCalls, uncountedLosses atomic.Uint64

	toolTime, checkpointTime atomic.Int64 // nanoseconds
}

// MemoryStats has statistics about the sessions of this node that use session memory.
type MemoryStats struct {
	Awake, Asleep int
	Bytes         int64         // the total size of the sessions' checkpoints; a shared chunk counts for each
	LackingKeys   int           // sessions whose checkpoint lacks keys that can't be pickled
	Unloadable    int           // sessions whose checkpoint could not be loaded at the last attempt
	OldestUnsaved time.Duration // the age of the oldest change that no checkpoint has; zero: there's none

	Checkpoints       uint64
	FailedCheckpoints uint64 // excludes failures that are retried at once, and those of a lost worker
	WrittenBytes      uint64 // the total size of the new chunks and patches that checkpoints have written
	Wakes             uint64 // loads of a session's memory into a worker, apart from its first use
	Moves             uint64 // moves of sessions from their busy home worker to a free worker
	LostCalls         uint64
	UncountedLosses   uint64 // loads of a checkpoint that may lack an unknown number of calls

	// Of the calls whose answers have waited for a checkpoint: the time in their tools, and that of the checkpoints.
	ToolTime, CheckpointTime time.Duration
}

// Stats returns the current MemoryStats. It reads the record of each session that uses its memory, and doesn't wait for
// running checkpoints.
func (k *Keeper) Stats() MemoryStats {
	s := MemoryStats{
		Checkpoints: k.count.checkpoints.Load(), FailedCheckpoints: k.count.failedCheckpoints.Load(), WrittenBytes: k.count.writtenBytes.Load(),
		Wakes: k.count.wakes.Load(), Moves: k.count.movesFromBusyHomes.Load(),
		LostCalls: k.count.lostCalls.Load(), UncountedLosses: k.count.uncountedLosses.Load(),
		ToolTime: time.Duration(k.count.toolTime.Load()), CheckpointTime: time.Duration(k.count.checkpointTime.Load()),
	}
	for _, row := range k.records.Rows() {
		if k.sessions.Find(row.Session) == nil { // The session is on another node.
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

// unsavedFor returns the age of the oldest change that isn't in a recorded checkpoint, or zero if all changes are saved.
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

// SizeOf returns the size in bytes of a session's last checkpoint, or zero if the session has no checkpoint.
func (k *Keeper) SizeOf(id driver.SessionID) int64 {
	row, _ := k.records.Row(id)
	return row.Size
}
