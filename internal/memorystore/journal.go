package memorystore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	journalFile = "journal"
	recordMagic = "SPKJ"
	// maxJournal bounds the bytes of the records that are in use, each with recordCost for its memory.
	maxJournal = 32 << 20
	recordCost = 256
	// journalSlack is how much a new journal's file is longer than twice its records.
	journalSlack = 1 << 20
)

// journal keeps young small checkpoints in one file, so that many share a sync, and so that one which is
// soon replaced never gets files. Reads are served from memory. A removal isn't written: what a crash
// brings back, the collector removes again.
type journal struct {
	disk    *disk
	appends *batcher

	writing   sync.Mutex // held while the file changes; guards the fields up to mu
	file      *os.File   // nil: the next append writes a new file
	end, size int64      // of its records, and of the zeros behind them
	rewritten time.Time
	exists    bool // the folder may have a journal
	isClosed  bool

	naming sync.RWMutex // shared while a record gets its file, and held while one is forgotten

	mu      sync.Mutex // guards all below
	records map[fileName]*record
	bytes   int
}

// record is a file that is durable in the journal. It never changes.
type record struct {
	data  []byte
	added time.Time
}

func newJournal(d *disk) *journal {
	j := &journal{disk: d, records: map[fileName]*record{}}
	j.appends = newBatcher(j.append)
	return j
}

func (j *journal) path() string { return filepath.Join(j.disk.dir, journalFile) }

// replay reads the journal of the last process. It searches for each record, so damage costs only the records
// that it hits. It counts those, of which a power cut may leave some that were never acknowledged.
func (j *journal) replay() (damaged int, err error) {
	j.writing.Lock()
	defer j.writing.Unlock()
	rest, err := j.readDurably()
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	j.exists = true
	for {
		_, next, isFound := bytes.Cut(rest, []byte(recordMagic))
		if !isFound {
			return damaged, nil
		}
		name, data, after := cutRecord(next)
		if data == nil {
			damaged++
			rest = next
			continue
		}
		j.add(name, bytes.Clone(data))
		rest = after
	}
}

// readDurably syncs first, since the last process may have died before its sync.
func (j *journal) readDurably() ([]byte, error) {
	f, err := os.OpenFile(j.path(), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(j.disk.fsync(f), f.Close(), j.disk.syncFolder("")); err != nil {
		return nil, err
	}
	return os.ReadFile(j.path())
}

func appendRecord(b []byte, n fileName, data []byte) []byte {
	b = append(b, recordMagic...)
	b = append(b, n.folder[0])
	return appendBlock(append(b, n.hash[:]...), data)
}

// cutRecord reads what follows recordMagic. data is nil unless that is a whole record.
func cutRecord(b []byte) (n fileName, data, rest []byte) {
	const head = 1 + sha256.Size
	if len(b) < head {
		return n, nil, nil
	}
	n = chunkName(hash(b[1:head]))
	if b[0] == manifestsFolder[0] {
		n.folder = manifestsFolder
	}
	data, rest, isWhole := cutBlock(b[head:], maxSmall)
	if !isWhole || sha256.Sum256(data) != n.hash {
		return n, nil, nil
	}
	return n, data, rest
}

// append returns when the checkpoints are durable.
func (j *journal) append(_ context.Context, all []small) error {
	var encoded []byte
	for _, one := range all {
		encoded = appendRecord(encoded, chunkName(one.m.chunks[0].hash), one.chunk)
		encoded = appendRecord(encoded, manifestName(one.m.hash), one.m.encoded)
	}
	j.writing.Lock()
	defer j.writing.Unlock()
	if err := j.write(encoded); err != nil {
		j.closeFile() // After a failed sync, nobody knows what the file holds.
		return err
	}
	for _, one := range all {
		j.add(chunkName(one.m.chunks[0].hash), one.chunk)
		j.add(manifestName(one.m.hash), one.m.encoded)
	}
	return nil
}

func (j *journal) write(encoded []byte) error {
	if j.isClosed {
		return errdefs.New(errdefs.Draining, "this host has stopped keeping the memory of sessions")
	}
	if j.end+int64(len(encoded)) > j.size || !j.isInPlace() {
		return j.rewrite(encoded)
	}
	if _, err := j.file.WriteAt(encoded, j.end); err != nil {
		return err
	}
	j.end += int64(len(encoded))
	return j.disk.fdatasync(j.file)
}

// isInPlace is false also if the folder was removed under the running host.
func (j *journal) isInPlace() bool {
	open, _ := j.file.Stat() // nil is the same as no file
	named, _ := os.Stat(j.path())
	return os.SameFile(open, named)
}

// rewrite replaces the file by one with the records in use and further ones. Zeros follow them, so that
// the sync of an append has no size or block to record.
func (j *journal) rewrite(encoded []byte) (err error) {
	j.closeFile()
	j.exists = true
	if err := j.disk.create(); err != nil {
		return err
	}
	if err := j.disk.raiseFormat(); err != nil {
		return err
	}
	for name, r := range j.all() {
		encoded = appendRecord(encoded, name, r.data)
	}
	content := make([]byte, 2*len(encoded)+journalSlack)
	j.end, j.size = int64(copy(content, encoded)), int64(len(content))
	if err := errors.Join(j.disk.write(j.path(), content), j.disk.syncFolder("")); err != nil {
		return err
	}
	j.rewritten = time.Now()
	j.file, err = os.OpenFile(j.path(), os.O_WRONLY, 0)
	return err
}

func (j *journal) closeFile() {
	_ = j.file.Close() // all that counts was synced, and nil is fine
	j.file = nil
}

func (j *journal) add(n fileName, data []byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.drop(n)
	j.records[n] = &record{data, time.Now()}
	j.bytes += len(data) + recordCost
}

func (j *journal) forget(n fileName) {
	j.naming.Lock()
	defer j.naming.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.drop(n)
}

// drop needs j.mu.
func (j *journal) drop(n fileName) {
	if r := j.records[n]; r != nil {
		j.bytes -= len(r.data) + recordCost
		delete(j.records, n)
	}
}

// read returns bytes that mustn't be changed; nil: the journal lacks that file.
func (j *journal) read(n fileName) []byte {
	j.mu.Lock()
	defer j.mu.Unlock()
	if r := j.records[n]; r != nil {
		return r.data
	}
	return nil
}

// small returns a checkpoint that the journal has whole.
func (j *journal) small(h hash) (_ small, isFound bool) {
	m, err := parseManifest(h, j.read(manifestName(h)))
	if err != nil || len(m.chunks) != 1 {
		return small{}, false
	}
	chunk := j.read(chunkName(m.chunks[0].hash))
	return small{m, chunk}, chunk != nil
}

func (j *journal) all() map[fileName]*record {
	j.mu.Lock()
	defer j.mu.Unlock()
	return maps.Clone(j.records)
}

func (j *journal) list(folder string) (hashes []hash) {
	for n := range j.all() {
		if n.folder == folder {
			hashes = append(hashes, n.hash)
		}
	}
	return hashes
}

func (j *journal) used() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.bytes
}

// owed is the room on the disk that the records may yet need: for their files, and for a rewrite.
func (j *journal) owed() int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return int64(len(j.records)*blockSize + 3*j.bytes)
}
