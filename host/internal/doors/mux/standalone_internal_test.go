//go:build linux

package mux

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// standaloneRig serves a standalone mux whose calls run until they're cancelled, and returns the client's end.
func standaloneRig(t *testing.T, cfg *Server) net.Conn {
	t.Helper()
	var running sync.WaitGroup
	ours, theirs := net.Pipe()
	cfg.Go = running.Go
	cfg.Run = func(s *ServerStream) error { <-s.Context().Done(); return nil }
	running.Go(func() {
		_ = cfg.serve(context.Background(), newSocketConn(theirs, theirs, nil), (*server).watchStandalone)
		_ = theirs.Close()
	})
	t.Cleanup(func() { _ = ours.Close(); running.Wait() })
	return ours
}

func beginCall(t *testing.T, c net.Conn) {
	t.Helper()
	frames := append(appendFrame(appendNumbers(nil, kindOpen, 1, int(HostCall), 0), kindMessage, 1, headSize), 0, 0, 0, 0)
	if _, err := c.Write(frames); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
}

// expectFrame reads a frame without a body. The kind 0 stands for the mux's end.
func expectFrame(t *testing.T, c net.Conn, want kind, after time.Duration) {
	t.Helper()
	began, head := time.Now(), make([]byte, frameHead)
	_, _ = io.ReadFull(c, head) // at the end the head stays zero
	if got := kind(head[4]); got != want || time.Since(began) != after {
		t.Fatalf("got kind %d after %s, want %d after %s", got, time.Since(began), want, after)
	}
}

func TestIdleStandaloneMuxIsAskedToLeaveAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := standaloneRig(t, &Server{})
		expectFrame(t, c, kindLeave, aliveInterval)
		expectFrame(t, c, 0, linger)
	})
}

func TestBusyStandaloneMuxShowsThatItsHostIsAliveUntilTheServerHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stopping, stopped := make(chan struct{}), make(chan struct{})
		c := standaloneRig(t, &Server{Stopping: stopping, Stopped: stopped})
		beginCall(t, c)
		expectFrame(t, c, kindAlive, aliveInterval)
		close(stopping)
		expectFrame(t, c, kindLeave, 0)
		expectFrame(t, c, kindAlive, aliveInterval)
		close(stopped)
		expectFrame(t, c, 0, 0)
	})
}
