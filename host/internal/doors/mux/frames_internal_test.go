//go:build linux

package mux

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/status"
)

// script is a carrier whose other side has sent some bytes, and reads nothing that matters.
type script struct{ io.Reader }

func (script) Write(frames []byte) (int, error) { return len(frames), nil }
func (script) CloseWrite() error                { return nil }

func numbers(k kind, id uint64, n ...int) []byte { return appendNumbers(nil, k, id, n...) }

func withBody(k kind, id uint64, body []byte) []byte {
	return append(appendFrame(nil, k, id, len(body)), body...)
}

func opening(id uint64) []byte { return numbers(kindOpen, id, int(PeerOpen), 0) }

func sharedMemory(t *testing.T) *arenas {
	t.Helper()
	a, files, err := newArenas()
	if err != nil {
		t.Fatal(err)
	}
	closeFiles(files)
	t.Cleanup(a.close)
	return a
}

// serveFrames returns why a server has ended the mux, after all its goroutines.
func serveFrames(t *testing.T, frames []byte, run func(*ServerStream) error) string {
	t.Helper()
	var running sync.WaitGroup
	defer running.Wait()
	c := newConn(script{bytes.NewReader(frames)})
	c.arenas = sharedMemory(t)
	return status.Convert((&Server{Run: run, Go: running.Go}).serve(t.Context(), c, (*server).watch)).Message()
}

func wrongFrames() map[string][]byte {
	piece := make([]byte, maxPiece)
	var tooMany []byte
	for id := range uint64(maxServed + 1) {
		tooMany = append(tooMany, opening(id+1)...)
	}
	return map[string][]byte{
		"a frame of 65537 bytes":             appendFrame(nil, kindMessage, 1, maxPiece+1),
		"a frame of kind 99":                 numbers(99, 1),
		"a frame of kind 1 with 3 bytes":     withBody(kindOpen, 1, []byte("abc")),
		"an answer to the side":              withBody(kindEnd, 7, nil),
		"a call of method 9":                 numbers(kindOpen, 1, 9, 0),
		"call 1 out of order":                slices.Concat(opening(2), opening(1)),
		"beside 65536 others":                tooMany,
		"a message of 269484033 bytes":       slices.Concat(opening(1), numbers(kindBegin, 1, maxMessage+1)),
		"a piece beyond its message":         slices.Concat(opening(1), numbers(kindBegin, 1, 5), withBody(kindPiece, 1, piece)),
		"a loan that can't be read":          slices.Concat(opening(1), numbers(kindLoan, 1, arenaSize-1, 2)),
		"more credit than was spent":         slices.Concat(opening(1), numbers(kindCredit, 1, 1)),
		"a message that it had no credit fo": slices.Concat(opening(1), bytes.Repeat(withBody(kindMessage, 1, piece), window/maxPiece+1)),
	}
}

func TestServerEndsAMuxThatBreaksARule(t *testing.T) {
	for want, frames := range wrongFrames() {
		why := serveFrames(t, frames, func(s *ServerStream) error { <-s.Context().Done(); return nil })
		if !strings.Contains(why, want) {
			t.Errorf("%q, want %q", why, want)
		}
	}
}

func TestAnnouncedSizeTakesNoMemoryBeforeItsBytes(t *testing.T) {
	c := newConn(script{bytes.NewReader(slices.Concat(numbers(kindBegin, 1, maxMessage), withBody(kindPiece, 1, make([]byte, 100))))})
	s := new(stream)
	c.open(s, HostCall, 0)
	_ = c.read()
	if len(s.pieces) != 100 || cap(s.pieces) > 2*100*growth {
		t.Errorf("%d bytes take %d", len(s.pieces), cap(s.pieces))
	}
}

func seed(f *testing.F) {
	f.Helper()
	for _, frames := range wrongFrames() {
		if len(frames) < 1000 {
			f.Add(frames)
		}
	}
	message := []byte{0, 0, 0, 2, 0x18, 1, 'h', 'i'}
	f.Add(slices.Concat(
		numbers(kindShare, 0), opening(1), withBody(kindMessage, 1, message), numbers(kindBegin, 1, len(message)), withBody(kindPiece, 1, message),
		numbers(kindLoan, 1, 0, 100), numbers(kindRelease, 0, 0), numbers(kindHalfClose, 1), numbers(kindOpen, 2, int(HostCall), 5), numbers(kindCancel, 2),
	))
	f.Add(slices.Concat(withBody(kindHeader, 1, []byte("a\x00b")), withBody(kindMessage, 1, message), withBody(kindEnd, 1, []byte{8, 5})))
}

// FuzzFramesOfAClient shows that any bytes end in an error, with every handler.
func FuzzFramesOfAClient(f *testing.F) {
	seed(f)
	f.Fuzz(func(t *testing.T, frames []byte) {
		if why := serveFrames(t, frames, echo); !strings.HasPrefix(why, "the connection broke") {
			t.Error(why)
		}
	})
}

// FuzzFramesOfAHost shows that any bytes end a client's stream.
func FuzzFramesOfAHost(f *testing.F) {
	seed(f)
	f.Fuzz(func(t *testing.T, frames []byte) {
		c := newConn(script{bytes.NewReader(frames)})
		c.arenas = sharedMemory(t)
		s := new(stream)
		c.open(s, PeerOpen, 0)
		c.fail(c.read())
		for range frames {
			if s.recv(context.Background(), &response{}) != nil {
				return
			}
		}
		if s.recv(context.Background(), &response{}) == nil {
			t.Error("there are more messages than bytes")
		}
	})
}
