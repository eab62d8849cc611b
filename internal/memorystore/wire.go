package memorystore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The tags of proto/MEMORY.md.
const (
	tagTaken    = 'T'
	tagManifest = 'M'
	tagChunk    = 'C'
	tagError    = 'E'
)

const (
	maxLeftOut      = 32
	maxLeftOutBytes = 64 << 10

	// pickleWait is how long a worker that has connected may take to pickle and hash its dict.
	pickleWait = 30 * time.Minute
	// idleWait is how long a worker may take to send or to read one block or chunk.
	idleWait = time.Minute
)

// errConnection marks the failure of a worker's connection. The worker's own error says more.
var errConnection = errors.New("the worker's connection has failed")

// wire is a worker's connection, on which each read and write has a deadline.
type wire struct{ conn net.Conn }

func (w wire) readWithin(wait time.Duration, data []byte) error {
	_ = w.conn.SetReadDeadline(time.Now().Add(wait)) // it fails only for a closed connection, as the read then does
	if _, err := io.ReadFull(w.conn, data); err != nil {
		return fmt.Errorf("%w: %w", errConnection, err)
	}
	return nil
}

func (w wire) read(data []byte) error { return w.readWithin(idleWait, data) }

func (w wire) write(pieces ...[]byte) error {
	_ = w.conn.SetWriteDeadline(time.Now().Add(idleWait)) // it fails only for a closed connection, as the write then does
	if _, err := (*net.Buffers)(&pieces).WriteTo(w.conn); err != nil {
		return fmt.Errorf("%w: %w", errConnection, err)
	}
	return nil
}

// awaitManifest reads up to the tag M, and calls taken if a T comes first.
func (w wire) awaitManifest(taken func()) error {
	var tag [1]byte
	err := w.readWithin(pickleWait, tag[:])
	if err == nil && tag[0] == tagTaken {
		taken()
		err = w.readWithin(pickleWait, tag[:])
	}
	if err == nil && tag[0] != tagManifest {
		return errdefs.New(errdefs.Protocol, "the worker has begun its checkpoint with the byte %#x", tag[0])
	}
	return err
}

// readSize reads the length of a block.
func (w wire) readSize(name string, limit int) (int, error) {
	var b [4]byte
	if err := w.read(b[:]); err != nil {
		return 0, err
	}
	size := int64(binary.BigEndian.Uint32(b[:]))
	if size > int64(limit) {
		return 0, errdefs.New(errdefs.Protocol, "the checkpoint's %s has %d bytes, and may have %d", name, size, limit)
	}
	return int(size), nil
}

func (w wire) readBlock(name string, limit int) ([]byte, error) {
	size, err := w.readSize(name, limit)
	if err != nil {
		return nil, err
	}
	block := make([]byte, size)
	return block, w.read(block)
}

func (w wire) readLeftOut() ([]checkpoint.LeftOut, error) {
	block, err := w.readBlock("list of keys that were left out", maxLeftOutBytes)
	if err != nil {
		return nil, err
	}
	leftOut, err := decodeLeftOut(block)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.Protocol, err, "the checkpoint's list of keys that were left out")
	}
	return leftOut, nil
}

func decodeLeftOut(block []byte) ([]checkpoint.LeftOut, error) {
	d := msgpack.NewDecoder(bytes.NewReader(block))
	count, err := d.DecodeArrayLen()
	if err != nil {
		return nil, err
	}
	if count > maxLeftOut {
		return nil, fmt.Errorf("it has %d items, and may have %d", count, maxLeftOut)
	}
	var all []checkpoint.LeftOut
	for range count {
		if size, err := d.DecodeArrayLen(); err != nil || size != 2 {
			return nil, errors.New("an item isn't a pair")
		}
		key, keyErr := d.DecodeString()
		reason, reasonErr := d.DecodeString()
		if err := errors.Join(keyErr, reasonErr); err != nil {
			return nil, err
		}
		all = append(all, checkpoint.LeftOut{Key: strings.ToValidUTF8(key, "\uFFFD"), Reason: strings.ToValidUTF8(reason, "\uFFFD")})
	}
	return all, nil
}

func (w wire) writeManifest(m *manifest) error {
	blocks := m.encoded[len(m.encoded)-4-len(m.layout)-4-len(m.list):] // a manifest ends with these two blocks
	return w.write([]byte{tagManifest}, blocks)
}

func (w wire) writeChunk(data []byte) error { return w.write([]byte{tagChunk}, data) }

func (w wire) writeError(text string) error {
	return w.write(appendBlock([]byte{tagError}, []byte(text)))
}
