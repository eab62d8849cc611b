package sqlstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/files"
)

// tally is the count of SQLite's commits, in a file outside the store's folder. SQLite drops a damaged WAL from its first
// bad frame on without a word, and only a higher count here shows that.
//
// The count is written after each commit and before its answers, so it's exact after a crash of the process. It's synced
// twice a second, so after a power cut it may be lower than the store's, and never higher.
type tally struct {
	owner string
	file  *os.File // nil: it can't be kept, or the database is PostgreSQL
	count int64    // only the writer uses it

	isUnsynced atomic.Bool
}

// open takes a damaged file, and one from before a restore of the registry, for a count of zero.
func (t *tally) open(path, owner string) (err error) {
	t.owner = owner
	if found, _ := os.ReadFile(path); len(found) >= 8 {
		count := int64(binary.BigEndian.Uint64(found)) //nolint:gosec // The checksum rules out a negative count.
		if bytes.HasPrefix(found, t.encode(count)) {
			t.count = count
		}
	}
	if t.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600); err != nil {
		return err
	}
	return files.SyncDirIfAble(filepath.Dir(path))
}

// encode gives the count and a checksum, which covers the owner too.
func (t *tally) encode(count int64) []byte {
	record := binary.BigEndian.AppendUint64(make([]byte, 0, 12), uint64(count)) //nolint:gosec // It isn't negative.
	return binary.BigEndian.AppendUint32(record, crc32.Update(crc32.ChecksumIEEE([]byte(t.owner)), crc32.IEEETable, record))
}

func (t *tally) set(count int64) {
	t.count = count
	_, _ = t.file.WriteAt(t.encode(count), 0) // The next commit tries again, and the status tells of a disk in trouble.
	t.isUnsynced.Store(true)
}

func (t *tally) sync() error {
	if t.file == nil || !t.isUnsynced.Swap(false) {
		return nil
	}
	return t.file.Sync()
}

func (t *tally) close() error {
	if t.file == nil {
		return nil
	}
	return errors.Join(t.sync(), t.file.Close())
}
