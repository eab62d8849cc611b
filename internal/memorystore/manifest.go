package memorystore

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	// Format is the number of the format of manifests.
	Format = 1
	// folderFormat is that of the store's folder. Format 1 has no journal.
	folderFormat = 2
)

const (
	manifestMagic = "SPKM"

	maxChunkSize = 1 << 20
	maxChunks    = 1 << 20
	maxLayout    = 4 << 20
	maxSessionID = 64 << 10
	refSize      = sha256.Size + 4
	maxList      = maxChunks * refSize
	fixedSize    = len(manifestMagic) + 4 + 8 + 8 // magic, format, epoch, number
	maxManifest  = fixedSize + 3*4 + maxSessionID + maxLayout + maxList
)

var (
	errDamaged     = errors.New("it's damaged")
	errNewerFormat = errors.New("a newer program has written it")
)

type hash = checkpoint.Hash

// ref names a chunk.
type ref struct {
	hash hash
	size uint32
}

// matches reports whether data is the chunk.
func (r ref) matches(data []byte) bool {
	return len(data) == int(r.size) && sha256.Sum256(data) == r.hash
}

// appendTo appends the chunk to a list of chunks.
func (r ref) appendTo(list []byte) []byte {
	return binary.BigEndian.AppendUint32(append(list, r.hash[:]...), r.size)
}

// manifest describes a checkpoint. It never changes.
type manifest struct {
	hash    hash
	encoded []byte

	origin   checkpoint.Origin
	layout   []byte // part of encoded
	list     []byte // part of encoded: the chunks, as proto/MEMORY.md lists them
	chunks   []ref
	distinct []ref // each chunk once, in the order of first appearance
	size     int64 // of the layout and the chunks
}

// newManifest checks a layout and a list of chunks, and makes their manifest.
func newManifest(origin checkpoint.Origin, layout, list []byte) (*manifest, error) {
	b := make([]byte, 0, fixedSize+3*4+len(origin.Session)+len(layout)+len(list))
	b = append(b, manifestMagic...)
	b = binary.BigEndian.AppendUint32(b, Format)
	b = binary.BigEndian.AppendUint64(b, origin.Epoch)
	b = binary.BigEndian.AppendUint64(b, origin.Number)
	b = appendBlock(b, []byte(origin.Session))
	b = appendBlock(b, layout)
	b = appendBlock(b, list)
	return parseManifest(sha256.Sum256(b), b)
}

// decodeManifest reads the manifest h from bytes of the disk or of another node. Its errors wrap
// errDamaged or errNewerFormat.
func decodeManifest(h hash, encoded []byte) (*manifest, error) {
	if sha256.Sum256(encoded) != h {
		return nil, errDamaged
	}
	m, err := parseManifest(h, encoded)
	if err != nil && !errors.Is(err, errNewerFormat) {
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	return m, err
}

func parseManifest(h hash, encoded []byte) (*manifest, error) {
	rest, ok := bytes.CutPrefix(encoded, []byte(manifestMagic))
	if !ok || len(encoded) < fixedSize {
		return nil, errors.New("it isn't a manifest")
	}
	if format := binary.BigEndian.Uint32(rest); format != Format {
		return nil, fmt.Errorf("%w, in format %d", errNewerFormat, format)
	}
	m := &manifest{hash: h, encoded: encoded}
	m.origin.Epoch, m.origin.Number = binary.BigEndian.Uint64(rest[4:]), binary.BigEndian.Uint64(rest[12:])
	session, rest, hasSession := cutBlock(encoded[fixedSize:], maxSessionID)
	layout, rest, hasLayout := cutBlock(rest, maxLayout)
	list, rest, hasList := cutBlock(rest, maxList)
	if !hasSession || !hasLayout || !hasList || len(rest) > 0 {
		return nil, errors.New("its blocks have wrong lengths")
	}
	m.origin.Session, m.layout, m.list = driver.SessionID(session), layout, list
	if err := m.parseList(); err != nil {
		return nil, err
	}
	return m, nil
}

func (m *manifest) parseList() error {
	if len(m.list)%refSize != 0 {
		return fmt.Errorf("the list of chunks has %d bytes, which is no multiple of %d", len(m.list), refSize)
	}
	m.size = int64(len(m.layout))
	m.chunks = make([]ref, 0, len(m.list)/refSize)
	sizes := map[hash]uint32{}
	for item := range slices.Chunk(m.list, refSize) {
		r := ref{hash: hash(item[:sha256.Size]), size: binary.BigEndian.Uint32(item[sha256.Size:])}
		if r.size == 0 || r.size > maxChunkSize {
			return fmt.Errorf("chunk %s has %d bytes, and may have 1 to %d", r.hash, r.size, maxChunkSize)
		}
		size, isRepeated := sizes[r.hash]
		if isRepeated && size != r.size {
			return fmt.Errorf("chunk %s is listed with two sizes", r.hash)
		}
		if !isRepeated {
			sizes[r.hash] = r.size
			m.distinct = append(m.distinct, r)
		}
		m.chunks = append(m.chunks, r)
		m.size += int64(r.size)
	}
	return nil
}

// hasContentOf reports whether two manifests differ at most in their origins.
func (m *manifest) hasContentOf(other *manifest) bool {
	return bytes.Equal(m.layout, other.layout) && bytes.Equal(m.list, other.list)
}

// marks returns a byte for each chunk of the list: 1 at the first appearance of each wanted chunk.
// wanted has the order of m.distinct.
func (m *manifest) marks(wanted []ref) []byte {
	marks := make([]byte, len(m.chunks))
	for i, r := range m.chunks {
		if len(wanted) > 0 && wanted[0] == r {
			marks[i] = 1
			wanted = wanted[1:]
		}
	}
	return marks
}

// marked is the inverse of marks, which has a byte for each chunk of the list.
func (m *manifest) marked(marks []byte) []ref {
	var wanted []ref
	for i, r := range m.chunks {
		if marks[i] == 1 {
			wanted = append(wanted, r)
		}
	}
	return wanted
}

func appendBlock(b, block []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(block))) //nolint:gosec // a block has at most maxList bytes
	return append(b, block...)
}

func cutBlock(b []byte, limit int) (block, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	size := int64(binary.BigEndian.Uint32(b))
	if size > int64(min(limit, len(b)-4)) {
		return nil, nil, false
	}
	return b[4 : 4+size], b[4+size:], true
}

// storedSize is how many bytes the checkpoint counts towards the store's limit, if it shares no chunk.
func (m *manifest) storedSize() int64 {
	blocks := blocksOf(len(m.encoded))
	for _, r := range m.distinct {
		blocks += blocksOf(int(r.size))
	}
	return blocks * blockSize
}
