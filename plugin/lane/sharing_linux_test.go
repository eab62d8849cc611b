package lane_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/plugin/lane"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

const sharingAdapter = `
import ctypes, os
from snakepit import tool

runs = 0

@tool
def count(value) -> int:
    global runs
    runs += 1
    return runs

@tool
def echo(value):
    return value

@tool
def hold_gil(value: str) -> None:
    """Until the FIFO's writer closes it. No other thread of the worker runs meanwhile."""
    libc = ctypes.PyDLL(None)
    libc.read(libc.open(value.encode(), os.O_RDONLY), ctypes.create_string_buffer(1), 1)

@tool
def die(value) -> None:
    ctypes.PyDLL(None).kill(os.getpid(), 9)

def stall(value: str) -> None:
    hold_gil(value) if value else die(value)

@tool
def burst(value: str):
    yield from range(100)
    stall(value)

@tool
async def async_burst(value: str):
    for n in range(100):
        yield n
    stall(value)
`

type sharedLane struct {
	*testing.T
	lane *lane.Lane
	pid  int
}

func dialSharing(t *testing.T, cfg lane.Config) sharedLane {
	t.Helper()
	return dialOver(t, cfg, func(c lane.Carrier) lane.Carrier { return c })
}

// withAndWithoutSpool runs a test of claims on the spool's cells, and on the pipe.
func withAndWithoutSpool(t *testing.T, cfg lane.Config, test func(s sharedLane)) {
	t.Helper()
	t.Run("spool", func(t *testing.T) { test(dialSharing(t, cfg)) })
	t.Run("pipe", func(t *testing.T) { test(dialOver(t, cfg, lane.WithoutSpool)) })
}

func dialOver(t *testing.T, cfg lane.Config, wrap func(lane.Carrier) lane.Carrier) sharedLane {
	t.Helper()
	adapter := filepath.Join(t.TempDir(), "sharing.py")
	if err := os.WriteFile(adapter, []byte(sharingAdapter), 0o600); err != nil {
		t.Fatal(err)
	}
	w := startAdapter(t, adapter, 1)
	carrier, token := w.local(t)
	cfg.Token = token
	l, err := lane.Dial(t.Context(), wrap(carrier), cfg)
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = l.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return sharedLane{t, l, w.pid}
}

func (s sharedLane) open(tool string, value any) *lane.Call {
	s.Helper()
	first, more, _ := values.EncodeParts(map[string]any{"value": value})
	c, err := s.lane.Open(s.Context(), lane.Request{Tool: tool, Payload: first, MorePayload: more, Revocable: true, Deadline: time.Now().Add(time.Minute)})
	if err != nil {
		s.Fatal(err)
	}
	return c
}

// hold returns when a call holds the worker's interpreter.
func (s sharedLane) hold() (_ *lane.Call, free func()) {
	s.Helper()
	fifo := s.fifo()
	c := s.open("hold_gil", fifo)
	writer, err := os.OpenFile(fifo, os.O_WRONLY, 0)
	if err != nil {
		s.Fatal(err)
	}
	return c, func() { _ = writer.Close() }
}

func (s sharedLane) result(c *lane.Call, out any) lane.Message {
	s.Helper()
	m, err := c.Recv(s.Context())
	if err := errors.Join(err, values.Decode(m.Payload, out)); err != nil {
		s.Fatal(err)
	}
	return m
}

func (s sharedLane) wantRevoked(calls ...*lane.Call) {
	s.Helper()
	for _, c := range calls {
		if _, err := c.Recv(s.Context()); !errors.Is(err, lane.ErrRevoked) {
			s.Fatalf("call %d: %v, want it revoked", c.ID(), err)
		}
	}
}

func TestCallsBehindOneThatHoldsTheGILAreRevokedAndNeverRun(t *testing.T) {
	withAndWithoutSpool(t, lane.Config{RevokeAfter: time.Millisecond}, func(s sharedLane) {
		held, free := s.hold()
		s.wantRevoked(s.open("count", nil), s.open("count", nil), s.open("count", nil))
		free()
		s.result(held, new(any))
		var runs int
		if s.result(s.open("count", nil), &runs); runs != 1 {
			s.Errorf("%d revoked calls have run", runs-1)
		}
	})
}

func TestKilledWorkerFailsOnlyTheCallThatItHadBegun(t *testing.T) {
	withAndWithoutSpool(t, lane.Config{RevokeAfter: time.Hour}, func(s sharedLane) {
		held, free := s.hold()
		defer free()
		waiting := []*lane.Call{s.open("count", nil), s.open("count", nil)}
		if err := syscall.Kill(s.pid, syscall.SIGKILL); err != nil {
			s.Fatal(err)
		}
		s.wantRevoked(waiting...)
		if _, err := held.Recv(s.Context()); errdefs.ReasonOf(err) != errdefs.WorkerCrashed || !errdefs.MayHaveRun(err) {
			s.Errorf("the running call: %v", err)
		}
	})
}

func TestRevocableCallsRunPastACancelledOne(t *testing.T) {
	withAndWithoutSpool(t, lane.Config{RevokeAfter: time.Hour}, func(s sharedLane) {
		_, free := s.hold()
		first, cancelled, last := s.open("count", nil), s.open("echo", nil), s.open("count", nil)
		cancelled.Cancel(context.Canceled)
		free()
		var a, b int
		s.result(first, &a)
		if s.result(last, &b); a != 1 || b != 2 {
			s.Errorf("runs %d and %d, want 1 and 2", a, b)
		}
	})
}

func (s sharedLane) fifo() string {
	s.Helper()
	path := filepath.Join(s.TempDir(), "fifo")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		s.Fatal(err)
	}
	return path
}

// stalls gives the two arguments with which a tool never lets its worker write again.
func stalls(t *testing.T) map[string]string {
	t.Helper()
	return map[string]string{"holds the GIL": sharedLane{T: t}.fifo(), "dies": ""}
}

func TestChunksArriveThoughTheirToolThenStalls(t *testing.T) {
	for _, tool := range []string{"burst", "async_burst"} {
		for name, value := range stalls(t) {
			t.Run(tool+" "+name, func(t *testing.T) {
				s := dialSharing(t, lane.Config{})
				payload, _ := values.Encode(map[string]any{"value": value})
				c, err := s.lane.Open(t.Context(), lane.Request{Tool: tool, Payload: payload, Stream: true, Deadline: time.Now().Add(time.Minute)})
				if err != nil {
					t.Fatal(err)
				}
				for want := range byte(100) {
					if m, err := c.Recv(t.Context()); err != nil || !bytes.Equal(m.Payload, []byte{want}) {
						t.Fatalf("chunk %d: %x, %v", want, m.Payload, err)
					}
				}
			})
		}
	}
}

func TestResultsArriveThoughTheNextToolStalls(t *testing.T) {
	for tool, value := range map[string]string{"hold_gil": sharedLane{T: t}.fifo(), "die": ""} {
		t.Run(tool, func(t *testing.T) {
			s := dialSharing(t, lane.Config{})
			var calls []*lane.Call
			for range 200 {
				calls = append(calls, s.open("count", nil))
			}
			s.open(tool, value)
			for i, c := range calls {
				var runs int
				if s.result(c, &runs); runs != i+1 {
					t.Fatalf("call %d has the result %d", i+1, runs)
				}
			}
		})
	}
}

func TestArenasAreUsedAgainAndAgainAndEmptiedWhenIdle(t *testing.T) {
	slow.Test(t)
	s := dialSharing(t, lane.Config{ArenaSize: 1 << 20, LoanThreshold: 64 << 10})
	for i := range 30 {
		size := []int{100, 700_000, 2 << 20}[i%3]
		sent, got := bytes.Repeat([]byte{byte(i)}, size), []byte(nil)
		if m := s.result(s.open("echo", sent), &got); !bytes.Equal(got, sent) || m.Borrowed != (size == 700_000) {
			t.Fatalf("call %d: %d bytes of %d, by the arena: %t", i, len(got), size, m.Borrowed)
		}
	}
	empty := regexp.MustCompile(`snakepit-arena.*\n(?:\w*Size:.*\n)+Rss: +0 kB`)
	for tick, late := time.Tick(50*time.Millisecond), time.After(time.Minute); ; {
		maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps", s.pid))
		if len(empty.FindAll(maps, -1)) == 2 {
			return
		}
		select {
		case <-tick:
		case <-late:
			t.Fatalf("the worker's arenas keep their memory (%v)", err)
		}
	}
}
