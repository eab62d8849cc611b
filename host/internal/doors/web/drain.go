package web

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// lastIdleTimeout is how long a connection may stay idle once another process has the port.
	lastIdleTimeout = 5 * time.Second
	// calmTime is for how long a fragile connection's requests must have come one at a time before its GOAWAY.
	calmTime = 5 * time.Second
	// maxCalmWait is how long the server waits for that.
	maxCalmWait = time.Hour
	drainPoll   = 20 * time.Millisecond
)

// drain returns when all connections have ended. http.Server.Shutdown won't do: it closes a connection
// between two requests, when the next request may be on its way.
func (s *Server) drain(ctx context.Context, server *http.Server, conns *connections) {
	began := time.Now()
	for open := conns.all(); len(open) > 0; open = conns.all() {
		if limit := time.Now().Add(-lastIdleTimeout); limit.After(began) {
			for _, c := range conns.idleBefore(limit) {
				closeAtOnce(c)
			}
		}
		// Without keep-alives, HTTP/2 sends its GOAWAY right after the answer that leaves a connection
		// without requests. The switch also closes HTTP/1 connections without notice, so it waits for their end.
		server.SetKeepAlivesEnabled(!s.fragile.mayAllEnd(open, began))
		select {
		case <-time.After(drainPoll):
		case <-ctx.Done():
			return
		}
	}
}

// fragileConnections watches the relayed requests of the clients that [failsAtGoAway] finds. Such a client
// bears a GOAWAY that follows its last answer, unless it's sending another request in that instant.
type fragileConnections struct {
	mu          sync.Mutex       // guards the fields below
	running     map[net.Conn]int // requests; a connection stays here after its last request
	lastOverlap time.Time        // when a connection last had several requests at once
}

func (f *fragileConnections) enter(c net.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running == nil {
		f.running = map[net.Conn]int{}
	}
	f.running[c]++
	if f.running[c] > 1 {
		f.lastOverlap = time.Now()
	}
}

func (f *fragileConnections) leave(c net.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running[c]--
}

// mayAllEnd reports whether only fragile connections are open, and it's time for their GOAWAY.
func (f *fragileConnections) mayAllEnd(open []net.Conn, drainBegan time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	isOther := func(c net.Conn) bool {
		_, isFragile := f.running[withoutTLS(c)]
		return !isFragile
	}
	isCalm := time.Since(drainBegan) > calmTime && time.Since(f.lastOverlap) > calmTime
	return (isCalm || time.Since(drainBegan) > maxCalmWait) && !slices.ContainsFunc(open, isOther)
}
