package keptresults

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

const (
	headerSize = 8 // a result's length and checksum
	bufferSize = 32 << 10
)

var errDamaged = errors.New("a list of results is damaged")

// Export writes all results, each with the time for which it's still kept.
func (s *Store) Export(to io.Writer) error { return s.exportAt(to, 0) }

// exportAt writes all results. nowMs is the present in the list's times.
func (s *Store) exportAt(to io.Writer, nowMs int64) error {
	s.mu.Lock()
	keys := s.keys()
	s.mu.Unlock()
	const asTheyAre = false
	return s.write(to, keys, asTheyAre, nowMs)
}

func (s *Store) write(to io.Writer, keys []replicated.ClaimKey, asCopies bool, nowMs int64) error {
	w := bufio.NewWriterSize(to, bufferSize)
	for _, key := range keys {
		r, isKept := s.find(key)
		if !isKept {
			continue
		}
		left := r.expires - time.Since(s.began)
		if _, err := w.Write(frame(r.data, &Result{Key: key[:], KeepMs: nowMs + left.Milliseconds(), Copy: asCopies, Delivered: r.isDelivered && !asCopies})); err != nil {
			return err
		}
	}
	return w.Flush()
}

// Import adds what Export has written. It fails with draining if the store's own host has ended, since
// the store may have been exported already.
func (s *Store) Import(from io.Reader) error {
	if err := readList(from, func(r *Result) { s.restore(r, 0) }); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return driver.Draining()
	}
	return nil
}

// frame adds fields to an encoded result. Protobuf reads messages that follow each other as one.
func frame(data []byte, more *Result) []byte {
	const moreFields = 32
	b := append(make([]byte, headerSize, headerSize+len(data)+moreFields), data...)
	b, _ = proto.MarshalOptions{}.MarshalAppend(b, more)     // only text can fail
	binary.BigEndian.PutUint32(b, uint32(len(b)-headerSize)) //nolint:gosec // payloads are far smaller
	binary.BigEndian.PutUint32(b[4:], crc32.ChecksumIEEE(b[headerSize:]))
	return b
}

// restore adds a result of a list, unless it has expired or is no news to the store. nowMs is the present in the list's
// times. Delivered results give way to the others, so in whatever order a list has them, those that nobody has got fit again.
func (s *Store) restore(r *Result, nowMs int64) {
	key, keep := replicated.ClaimKey(r.GetKey()), time.Duration(r.GetKeepMs()-nowMs)*time.Millisecond
	isDelivered := r.GetDelivered()
	r.Key, r.KeepMs, r.Delivered = nil, 0, false
	if keep <= 0 || !replaces(r, s.Find(key)) {
		return
	}
	makesRoom := !isDelivered && !r.GetCopy() && !r.GetDropped()
	s.add(key, r, keep, makesRoom)
	if isDelivered {
		s.MarkDelivered(key)
	}
}

// readList calls take for each entry of a list.
func readList(from io.Reader, take func(*Result)) error {
	buffered := bufio.NewReaderSize(from, bufferSize)
	var scratch bytes.Buffer
	for {
		r, err := readFrame(buffered, &scratch)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		take(r)
	}
}

// replaces reports whether old is missing, or of an earlier run of an idempotent call.
func replaces(r, old *Result) bool {
	if IsMissing(old) {
		return true
	}
	return replicated.IsTicket(r.GetRun()) && replicated.IsTicket(old.GetRun()) && r.GetRun() > old.GetRun()
}

// readFrame returns io.EOF only between two results. It allocates no more than it has read.
func readFrame(from io.Reader, scratch *bytes.Buffer) (*Result, error) {
	var header [headerSize]byte
	if _, err := io.ReadFull(from, header[:]); err != nil {
		return nil, err
	}
	scratch.Reset()
	if _, err := scratch.ReadFrom(io.LimitReader(from, int64(binary.BigEndian.Uint32(header[:])))); err != nil {
		return nil, err
	}
	if crc32.ChecksumIEEE(scratch.Bytes()) != binary.BigEndian.Uint32(header[4:]) {
		return nil, errDamaged
	}
	r := &Result{}
	if err := proto.Unmarshal(scratch.Bytes(), r); err != nil || len(r.GetKey()) != len(replicated.ClaimKey{}) {
		return nil, errDamaged
	}
	return r, nil
}
