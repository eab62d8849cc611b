package cluster

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"

	"github.com/hashicorp/raft"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/files"
)

const (
	tailFileName = "raft.tail"
	// tailSize is a quarter of logRoom, so that bolt's reserve takes the entries although its pages are half empty.
	tailSize = logRoom / 4
	// tailRoom is the part of the file that takes records. The footer has the last block to itself.
	tailRoom = tailSize - 4096
	// A record is the mark, the CRC-32 of the rest, the size of the body, and the body: the entries of one append, in msgpack.
	tailHeader = 8 + 4 + 4
	// closedMark is the mark of no record. It says that bolt has all entries.
	closedMark = 1
)

// tailFile is the write-ahead log of bolt: a file of a fixed size, to which entries are appended by one sync. It's used
// again and again from its start. Only the records with the present mark count, which is a random number.
type tailFile struct {
	file     *os.File
	footer   tailFooter // as it was last synced
	end      int        // of the records
	isUnsure bool       // a write has failed, so the file needs another mark
}

// createTailFile writes all blocks of the file, so that the sync of an append has no size or block to record.
func createTailFile(path string, footer tailFooter) error {
	content := make([]byte, tailSize)
	copy(content[tailRoom:], footer.encode())
	return files.Replace(path, content, files.Options{})
}

// encodeTailRecord returns a record without its mark and its checksum.
func encodeTailRecord(logs []*raft.Log) ([]byte, error) {
	record := bytes.NewBuffer(make([]byte, tailHeader, 1<<10))
	err := msgpack.NewEncoder(record).Encode(logs)
	return record.Bytes(), err
}

func (t *tailFile) takes(record []byte) bool {
	return !t.isUnsure && t.footer.Mark != closedMark && t.end+len(record) <= tailRoom
}

// append returns when the record of logs is durable.
func (t *tailFile) append(record []byte, logs []*raft.Log) error {
	binary.BigEndian.PutUint64(record, t.footer.Mark)
	binary.BigEndian.PutUint32(record[12:], uint32(len(record)-tailHeader)) //nolint:gosec // it's below tailSize
	binary.BigEndian.PutUint32(record[8:], crc32.ChecksumIEEE(record[12:]))
	if _, err := t.file.WriteAt(record, int64(t.end)); err != nil {
		t.isUnsure = true
		return err
	}
	t.end += len(record)
	footer := t.footer.endingAt(logs[len(logs)-1])
	footer.Synced = logs[0].Index - 1
	return t.sync(footer)
}

// sync makes the file durable, with a new footer.
func (t *tailFile) sync(footer tailFooter) error {
	_, err := t.file.WriteAt(footer.encode(), tailRoom)
	if err == nil {
		err = files.SyncData(t.file)
	}
	if err != nil {
		t.isUnsure = true
		return err
	}
	t.footer = footer
	return nil
}

// tailRecords is what a tail's file has under one mark.
type tailRecords struct {
	entries   []*raft.Log // of all whole records
	hasGap    bool        // a whole record follows bytes that are none, which a power cut doesn't explain
	endsBadly bool        // a record that isn't whole follows the last whole one
}

func readTailRecords(rest []byte, mark uint64) (r tailRecords) {
	prefix := binary.BigEndian.AppendUint64(nil, mark)
	hasSkipped := false
	for at := bytes.Index(rest, prefix); at >= 0; at = bytes.Index(rest, prefix) {
		hasSkipped = hasSkipped || at > 0
		var logs []*raft.Log
		body := tailRecordAt(rest[at:], prefix)
		if body == nil || msgpack.Unmarshal(body, &logs) != nil {
			r.endsBadly = r.endsBadly || !hasSkipped
			rest, hasSkipped = rest[at+1:], true
			continue
		}
		r = tailRecords{entries: append(r.entries, logs...), hasGap: hasSkipped}
		rest = rest[at+tailHeader+len(body):]
	}
	return r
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
