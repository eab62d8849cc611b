package tables

import (
	"math"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// MemoryFromBackup returns the record of a session that is restored without its memory. saved is the backup's
// record, and replaced is that of the open session with the same id.
//
// The backup has no chunks, and the store may have removed those that saved names. So the session
// begins with an empty memory, and its next call is told. The higher number refuses every write
// that was made for one of the two records. A session that has never used its memory gets no record.
func MemoryFromBackup(saved, replaced checkpoint.Record) *checkpoint.Record {
	if !saved.Exists() && !replaced.Exists() {
		return nil
	}
	return &checkpoint.Record{Number: numberAfter(saved, replaced), Asleep: true, LostUnknown: true}
}

// FromBackupWithMemory is FromBackup for a session whose checkpoint the store has taken from the backup.
//
// The session is told what the checkpoint lacked when the backup was made. That is nothing if the session
// was asleep or sync. Otherwise it may have had calls since the checkpoint, which nobody has counted.
func FromBackupWithMemory(saved, replaced checkpoint.Record) *checkpoint.Record {
	r := saved.Clone()
	r.Number = numberAfter(saved, replaced)
	r.LostUnknown = saved.LostUnknown || (!saved.Asleep && !saved.Sync)
	r.Worker, r.Stay, r.Asleep = "", 0, true
	return &r
}

func numberAfter(a, b checkpoint.Record) uint64 {
	return min(max(a.Number, b.Number), math.MaxUint64-1) + 1
}

// MemoryAfterLostWrites returns a record of a registry that may lack its last writes. The session may have
// woken since, and answered calls, so Asleep and Sync no longer prove that the checkpoint has all calls.
func MemoryAfterLostWrites(r checkpoint.Record) *checkpoint.Record {
	r.LostUnknown = true
	return &r
}
