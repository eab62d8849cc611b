package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/files"
)

const (
	tailFileName = "raft.tail"
	// tailSize is a quarter of logRoom, so that bolt's reserve takes the entries although its pages are half empty.
	tailSize = logRoom / 4
	// A record is the mark, the CRC-32 of the rest, the size of the body, and the body: the entries of one append, in msgpack.
	tailHeader = 8 + 4 + 4
)

// errTailDamaged says that the tail's file lacks entries which were acknowledged.
var errTailDamaged = errors.New(tailFileName + " is damaged")

// tailFile is a file of a fixed size to which entries are appended by one write and one sync. It's used again and again
// from its start. Only the records with the present mark count, which is a random number that bolt holds.
type tailFile struct {
	file *os.File
	mark uint64
	end  int // of the records
}

// createTailFile writes all blocks of the file, so that the sync of an append has no size or block to record.
// The new file counts as full, so that it gets a mark first.
func createTailFile(path string) (*tailFile, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	_, err = file.Write(make([]byte, tailSize))
	if err = errors.Join(err, file.Sync(), files.SyncDir(filepath.Dir(path))); err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(path))
	}
	return &tailFile{file: file, end: tailSize}, nil
}

// encodeTailRecord returns a record without its mark and its checksum.
func encodeTailRecord(logs []*raft.Log) ([]byte, error) {
	record := bytes.NewBuffer(make([]byte, tailHeader, 1<<10))
	err := msgpack.NewEncoder(record).Encode(logs)
	return record.Bytes(), err
}

func (t *tailFile) hasRoomFor(record []byte) bool { return t.end+len(record) <= tailSize }

// append returns when the record is durable. After an error, the file needs another mark.
func (t *tailFile) append(record []byte) error {
	binary.BigEndian.PutUint64(record, t.mark)
	binary.BigEndian.PutUint32(record[12:], uint32(len(record)-tailHeader)) //nolint:gosec // it's below tailSize
	binary.BigEndian.PutUint32(record[8:], crc32.ChecksumIEEE(record[12:]))
	at := t.end
	t.end = tailSize
	if _, err := t.file.WriteAt(record, int64(at)); err != nil {
		return err
	}
	if err := files.SyncData(t.file); err != nil {
		return err
	}
	t.end = at + len(record)
	return nil
}

// readTailFile returns the entries of the records with a mark. A power cut may tear the last record, which wasn't
// acknowledged. A whole record behind a torn one shows damage.
func readTailFile(path string, mark uint64) (entries []*raft.Log, err error) {
	rest, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) || (err == nil && len(rest) != tailSize) {
		return nil, fmt.Errorf("%w: it's missing, or cut short", errTailDamaged)
	}
	if err != nil {
		return nil, err
	}
	prefix := binary.BigEndian.AppendUint64(nil, mark)
	for body := tailRecordAt(rest, prefix); body != nil; body = tailRecordAt(rest, prefix) {
		var logs []*raft.Log
		if err := msgpack.Unmarshal(body, &logs); err != nil {
			return nil, fmt.Errorf("%w: %w", errTailDamaged, err)
		}
		entries, rest = append(entries, logs...), rest[tailHeader+len(body):]
	}
	for at := bytes.Index(rest, prefix); at >= 0; at = bytes.Index(rest, prefix) {
		if tailRecordAt(rest[at:], prefix) != nil {
			return nil, fmt.Errorf("%w after its first %d entries", errTailDamaged, len(entries))
		}
		rest = rest[at+1:]
	}
	return entries, nil
}

// tailRecordAt returns the body of the record with which b begins, or nil if that isn't whole.
func tailRecordAt(b, mark []byte) []byte {
	if len(b) < tailHeader || !bytes.HasPrefix(b, mark) {
		return nil
	}
	end := tailHeader + int64(binary.BigEndian.Uint32(b[12:]))
	if end > int64(len(b)) || crc32.ChecksumIEEE(b[12:end]) != binary.BigEndian.Uint32(b[8:]) {
		return nil
	}
	return b[tailHeader:end]
}
