//go:build linux

package lane

import (
	"bytes"
	"io"
	"os"
	"slices"
	"testing"
	"time"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// WithoutSpool makes a carrier of [Local] name no spool, as on a machine that can't have one.
func WithoutSpool(c Carrier) Carrier {
	local, _ := c.(*instantLocal)
	return withoutSpool{local}
}

type withoutSpool struct{ *instantLocal }

func (c withoutSpool) WriteWithFiles(frame *snakepitv1.Frame, files []*os.File) error {
	hello := frame.GetHello()
	hello.Features = slices.DeleteFunc(hello.Features, func(name string) bool { return name == featureSpool })
	return c.instantLocal.WriteWithFiles(frame, files)
}

// scriptedWorker is the worker's side of a spool. Each read of the socket plays one step.
type scriptedWorker struct {
	*spool
	steps []func(into []byte) (int, error)
}

func newScriptedWorker() *scriptedWorker {
	w := &scriptedWorker{spool: &spool{memory: make([]byte, spoolBytes)}}
	w.socket, w.setDeadline = readerFunc(w.step), func(time.Time) error { return nil }
	return w
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(into []byte) (int, error) { return f(into) }

func (w *scriptedWorker) step(into []byte) (int, error) {
	if len(w.steps) == 0 {
		return 0, io.EOF
	}
	step := w.steps[0]
	w.steps = w.steps[1:]
	return step(into)
}

func (w *scriptedWorker) sends(data string) {
	w.steps = append(w.steps, func(into []byte) (int, error) { return copy(into, data), nil })
}

// holds puts the stream's bytes from start on into the buffer, and lets a tick pass.
func (w *scriptedWorker) holds(start uint64, data string) {
	w.steps = append(w.steps, func([]byte) (int, error) {
		copy(w.memory[spoolData:], data)
		w.cell(spoolWindow).Store(start<<lengthBits + uint64(len(data)))
		return 0, os.ErrDeadlineExceeded
	})
}

func TestSpoolGivesEachByteOnceAndInOrder(t *testing.T) {
	const wrap = 1 << (64 - lengthBits)
	for _, base := range []uint64{0, wrap - 3} {
		w := newScriptedWorker()
		w.received, w.given = base, base
		w.sends("ab")
		w.holds(base+2, "cd")
		w.holds(base+2, "cdef")
		w.sends("cde")
		w.sends("fg")
		w.holds(base+9, "jk") // the socket has earlier bytes, and ends after them
		w.sends("hi")
		if got, err := io.ReadAll(w.spool); string(got) != "abcdefghijk" || err != nil {
			t.Errorf("from offset %d: %q, %v", base, got, err)
		}
	}
}

func TestSpoolIsWatchedUntilItIsQuietAndRead(t *testing.T) {
	w := newScriptedWorker()
	into := make([]byte, 8)
	w.cell(spoolWatched).Store(1)
	if w.tick(into); !w.ticking || w.cell(spoolWatched).Load() != 0 {
		t.Error("no tick follows the one that ends the watch")
	}
	w.cell(spoolWindow).Store(5<<lengthBits + 1)
	if w.tick(into); !w.ticking {
		t.Error("the ticks have ended before a byte was read")
	}
	w.received, w.given = 5, 5
	if n := w.tick(into); n != 1 || w.ticking {
		t.Errorf("the last tick has read %d bytes; more ticks: %v", n, w.ticking)
	}
}

func TestSpoolRevokesTheCallsAfterTheClaimedOne(t *testing.T) {
	w := newScriptedWorker()
	w.cell(spoolClaimed).Store(3)
	if got := w.revoke([]uint64{1, 3, 5, 9}); !slices.Equal(got, []uint64{5, 9}) {
		t.Errorf("revoked %v", got)
	}
	w.revoke([]uint64{3})
	if got := w.cell(spoolRevoked).Load(); got != 9 {
		t.Errorf("the calls up to %d are revoked, want 9", got)
	}
}

// FuzzSpool lets a worker say anything about its buffer. The host gets no more than the buffer and the
// socket have.
func FuzzSpool(f *testing.F) {
	f.Add(uint64(2<<lengthBits+3), []byte("ab"), []byte("cdef"))
	f.Add(uint64(1<<64-1), []byte{}, []byte("a"))
	f.Add(uint64(1<<lengthBits-1), []byte("a"), []byte{})
	f.Fuzz(func(t *testing.T, window uint64, before, after []byte) {
		w := newScriptedWorker()
		w.cell(spoolWindow).Store(window)
		tick := readerFunc(func([]byte) (int, error) { return 0, os.ErrDeadlineExceeded })
		first, second := bytes.NewReader(before), bytes.NewReader(after)
		w.socket = readerFunc(func(into []byte) (int, error) {
			if first.Len() > 0 {
				return first.Read(into)
			}
			w.socket = second
			return tick(into)
		})
		got, err := io.ReadAll(w.spool)
		sent := len(before) + len(after)
		if err != nil || !bytes.HasPrefix(got, before) || len(got) < sent || len(got) > sent+spoolBytes {
			t.Errorf("%d bytes of %d that were sent, %v", len(got), sent, err)
		}
	})
}
