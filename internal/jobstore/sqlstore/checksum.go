package sqlstore

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"hash/crc32"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// A sealed JSON object has its checksum as its last key. A program that knows no checksums ignores that key, and drops it
// when it writes the object again, so nodes of both kinds can share a store.
const (
	sumKey  = `,"sum":"`
	sealLen = len(sumKey + `01234567"}`)
)

// errCallSum is the cause of errDamagedCall.
var errCallSum = errors.New("the call doesn't match its checksum")

// checksum is the CRC-32 of a job's call or outcome. Zero stands for none, as in a row that an earlier version has written.
type checksum uint32

func checksumOf(data []byte) checksum { return checksum(crc32.ChecksumIEEE(data)) }

func (c checksum) matches(data []byte) bool {
	return len(data) > 0 && (c == 0 || c == checksumOf(data))
}

// seal encodes a struct with a checksum, which also covers the bytes beside it.
func seal(object any, beside []byte) []byte {
	encoded, _ := json.Marshal(object) // Each field of a stored struct has an encoding.
	body := encoded[:len(encoded)-1]
	return appendSeal(body, body, beside)
}

func appendSeal(to, body, beside []byte) []byte {
	var sum [4]byte
	binary.BigEndian.PutUint32(sum[:], crc32.Update(crc32.ChecksumIEEE(beside), crc32.IEEETable, body))
	return append(hex.AppendEncode(append(to, sumKey...), sum[:]), `"}`...)
}

// unseal decodes the result of seal, or an object without a checksum. It reports whether the object is sound.
func unseal(encoded, beside []byte, object any) bool {
	end := max(len(encoded)-sealLen, 0)
	body, tail := encoded[:end], encoded[end:]
	if bytes.HasPrefix(tail, []byte(sumKey)) && !bytes.Equal(tail, appendSeal(make([]byte, 0, sealLen), body, beside)) {
		return false
	}
	return json.Unmarshal(encoded, object) == nil
}

// sealedColumns returns the columns that the checksum in a job's detail covers, with a given state. It leaves out ready,
// which statements change by themselves, and taken, which an unreadable job loses.
func (j job) sealedColumns(state jobwire.State) []byte {
	columns := make([]byte, 0, 192)
	for _, number := range []int64{j.seq, j.at, j.parent} {
		columns = binary.AppendVarint(columns, number)
	}
	for _, text := range []string{j.id, j.owner, j.pool, j.party, j.line, string(state)} {
		columns = append(append(columns, text...), 0)
	}
	return columns
}

// readDetail reports whether a row is sound. The detail of an unreadable job has the checksum for its former state.
func (j job) readDetail(encoded []byte, into *detail) bool {
	if j.state != stateUnreadable {
		return unseal(encoded, j.sealedColumns(j.state), into)
	}
	return unseal(encoded, j.sealedColumns(jobwire.Queued), into) || unseal(encoded, j.sealedColumns(jobwire.Running), into)
}

func errDamagedRow() *errdefs.Error {
	e := errdefs.New(errdefs.Internal, "the job's row in the database is damaged, so the job doesn't run; it may have run before")
	e.MayHaveRun, e.Hint = true, "if it should run, submit it anew with replace"
	return e
}

func errDamagedCall() *errdefs.Error {
	e := errdefs.New(errdefs.Internal, "the job's stored arguments are damaged, so no attempt starts with them")
	e.Hint = "submit the job anew with replace"
	return e.Because(errCallSum)
}

func errDamagedOutcome(id string) *errdefs.Error {
	e := errdefs.New(errdefs.Internal, "the job %q has ended, but its stored outcome is damaged", id)
	e.MayHaveRun, e.Hint = true, "if it may run again, submit it anew with replace"
	return e
}
