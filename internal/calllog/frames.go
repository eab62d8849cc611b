package calllog

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"google.golang.org/protobuf/proto"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// A frame has frameMark, the length of its body, the body's CRC-32, and the body, which is a CallLogEntry. Both numbers
// have four bytes, the lowest first.
const (
	// frameMark ends with the format's number. No UTF-8 has its first byte, so a caller's text can't pose as a frame.
	frameMark  = "\xffCL\x01"
	headerSize = len(frameMark) + 8
	maxBody    = 32 << 10
)

func encode(records []*record, drops []*drop) (frames []byte) {
	for _, r := range records {
		frames = appendFrame(frames, &snakepitv1.CallLogEntry{Call: r})
	}
	for _, d := range drops {
		frames = appendFrame(frames, &snakepitv1.CallLogEntry{Dropped: d})
	}
	return frames
}

func appendFrame(to []byte, entry *snakepitv1.CallLogEntry) []byte {
	body, _ := proto.Marshal(entry) // Only a text that isn't UTF-8 would fail, and recordOf makes none.
	to = append(to, frameMark...)
	to = binary.LittleEndian.AppendUint32(to, uint32(len(body))) //nolint:gosec // at most maxBody
	to = binary.LittleEndian.AppendUint32(to, crc32.ChecksumIEEE(body))
	return append(to, body...)
}

// frameSize is the most bytes that a record takes in the file.
func frameSize(r *record) int {
	const tagAndLength = 4
	return headerSize + tagAndLength + proto.Size(r)
}

// decode reads all sound frames, and counts the stretches of other bytes. A frame of another format is such a stretch.
func decode(frames []byte) (records []*record, drops []*drop, damaged uint64) {
	for len(frames) > 0 {
		entry, size := firstFrame(frames)
		switch {
		case entry.GetCall() != nil:
			records = append(records, entry.GetCall())
		case entry.GetDropped() != nil:
			drops = append(drops, entry.GetDropped())
		default:
			damaged++
			size = nextMark(frames)
		}
		frames = frames[size:]
	}
	return records, drops, damaged
}

// firstFrame returns nil unless frames begins with a sound frame.
func firstFrame(frames []byte) (entry *snakepitv1.CallLogEntry, size int) {
	if len(frames) < headerSize || !bytes.HasPrefix(frames, []byte(frameMark)) {
		return nil, 0
	}
	length := binary.LittleEndian.Uint32(frames[len(frameMark):])
	checksum := binary.LittleEndian.Uint32(frames[len(frameMark)+4:])
	if length > maxBody || headerSize+int(length) > len(frames) {
		return nil, 0
	}
	size = headerSize + int(length)
	body := frames[headerSize:size]
	entry = &snakepitv1.CallLogEntry{}
	if crc32.ChecksumIEEE(body) != checksum || proto.Unmarshal(body, entry) != nil {
		return nil, 0
	}
	return entry, size
}

// nextMark returns where the next frame may begin, after the first byte.
func nextMark(frames []byte) int {
	if i := bytes.Index(frames[1:], []byte(frameMark)); i >= 0 {
		return i + 1
	}
	return len(frames)
}
