package memoryrecord

import (
	"math"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// FromBackup returns the record of a session that is restored from a backup. saved is the backup's
// record, and replaced is that of the open session with the same id.
//
// A backup has no chunks, and the store may have removed those that saved names. So the session
// begins with an empty memory, and its next call is told. The higher number refuses every write
// that was made for one of the two records. A session that has never used its memory gets no record.
func FromBackup(saved, replaced checkpoint.Record) *checkpoint.Record {
	if !saved.Exists() && !replaced.Exists() {
		return nil
	}
	last := min(max(saved.Number, replaced.Number), math.MaxUint64-1)
	return &checkpoint.Record{Number: last + 1, Asleep: true, LostUnknown: true}
}

// AfterLostWrites returns a record of a registry that may lack its last writes. The session may have
// woken since, and answered calls, so Asleep and Sync no longer prove that the checkpoint has all calls.
func AfterLostWrites(r checkpoint.Record) *checkpoint.Record {
	r.LostUnknown = true
	return &r
}
