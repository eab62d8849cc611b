package cluster

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

// tailFooter says what the node has stored, so that a start can tell what is missing: a zeroed record, a blank
// file and a bolt that has fallen back to its previous commit all look like a shorter log. Each append rewrites
// the footer under its one sync. The footer fits a sector, which a power cut leaves old or new.
//
// It lies at the file's end, because programs of format 1 read records from the file's start.
type tailFooter struct {
	Mark        uint64 // of the records that count
	Term        uint64 // Raft's current term
	Last        uint64 // the index of the log's last entry
	LastTerm    uint64 // that entry's term
	Synced      uint64 // the entries up to this index were durable before the footer was written
	IsSoleVoter bool   // by the newest configuration
}

const footerMagic = "SPKT\x00\x00\x00\x02" // with diskFormat

// endingAt returns the footer of a log whose last entry is durable.
func (f tailFooter) endingAt(last *raft.Log) tailFooter {
	f.Last, f.LastTerm, f.Synced = last.Index, last.Term, last.Index
	return f
}

// encode returns the magic, the fields, and the CRC-32 of both.
func (f tailFooter) encode() []byte {
	b, _ := binary.Append([]byte(footerMagic), binary.BigEndian, f) // all fields have a fixed size
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// readTailFooter returns the footer in the content of a tail's file, or nil if it has no sound one.
func readTailFooter(content []byte) *tailFooter {
	if len(content) != tailSize {
		return nil
	}
	var f tailFooter
	if _, err := binary.Decode(content[tailRoom+len(footerMagic):], binary.BigEndian, &f); err != nil {
		return nil
	}
	if want := f.encode(); string(content[tailRoom:][:len(want)]) != string(want) {
		return nil
	}
	return &f
}
