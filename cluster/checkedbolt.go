package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

const numberSize = 8 // of a stable value without its checksum

var errWrongSum = errors.New("its checksum is wrong")

// checkedBolt adds a CRC-32 to each entry and each number that bolt stores, and checks it at each read. An entry's
// checksum is its Extensions, and a number's follows the number. Programs of format 1 ignore both places.
type checkedBolt struct {
	*raftboltdb.BoltStore

	isFormat1 bool // entries may lack a checksum
}

// StoreLogs implements [raft.LogStore].
func (b *checkedBolt) StoreLogs(logs []*raft.Log) error {
	summed := make([]*raft.Log, len(logs))
	for i, l := range logs {
		summed[i] = new(*l)
		summed[i].Extensions = entrySum(l)
	}
	return b.BoltStore.StoreLogs(summed)
}

// StoreLog implements [raft.LogStore].
func (b *checkedBolt) StoreLog(log *raft.Log) error { return b.StoreLogs([]*raft.Log{log}) }

// GetLog implements [raft.LogStore].
func (b *checkedBolt) GetLog(index uint64, log *raft.Log) error {
	*log = raft.Log{} // A damaged entry may lack fields.
	if err := b.BoltStore.GetLog(index, log); err != nil {
		return err
	}
	return checkEntry(log, index, b.isFormat1)
}

// SetUint64 implements [raft.StableStore].
func (b *checkedBolt) SetUint64(key []byte, number uint64) error {
	return b.Set(key, summedNumber(key, number))
}

// GetUint64 implements [raft.StableStore].
func (b *checkedBolt) GetUint64(key []byte) (uint64, error) {
	number, _, err := b.number(key)
	return number, err
}

// number also reports whether the number has a checksum.
func (b *checkedBolt) number(key []byte) (number uint64, hasSum bool, err error) {
	value, err := b.Get(key)
	if err != nil {
		return 0, false, err
	}
	if len(value) >= numberSize {
		number = binary.BigEndian.Uint64(value)
	}
	hasSum = len(value) != numberSize
	if hasSum && !bytes.Equal(value, summedNumber(key, number)) {
		return 0, false, fmt.Errorf("the value %s has a wrong checksum", key)
	}
	return number, hasSum, nil
}

func summedNumber(key []byte, number uint64) []byte {
	value := binary.BigEndian.AppendUint64(nil, number)
	return binary.BigEndian.AppendUint32(value, crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, value))
}

// checkEntry checks an entry that was stored under an index, and removes its checksum.
func checkEntry(l *raft.Log, index uint64, mayLackSum bool) error {
	sum := l.Extensions
	l.Extensions = nil
	if l.Index != index {
		return fmt.Errorf("it calls itself entry %d", l.Index)
	}
	if (len(sum) > 0 || !mayLackSum) && !bytes.Equal(sum, entrySum(l)) {
		return errWrongSum
	}
	return nil
}

func entrySum(l *raft.Log) []byte {
	head := binary.BigEndian.AppendUint64(make([]byte, 0, 2*numberSize+1), l.Index)
	head = append(binary.BigEndian.AppendUint64(head, l.Term), byte(l.Type))
	return binary.BigEndian.AppendUint32(nil, crc32.Update(crc32.ChecksumIEEE(head), crc32.IEEETable, l.Data))
}
