package web

import (
	"crypto/tls"
	"maps"
	"math"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// connections bounds the number of open connections. A new connection takes the place of the
// connection that has had no request for longest, so that silent clients keep nobody out.
type connections struct {
	most int
	open sync.WaitGroup

	// mu guards the map idleSince. Requests only read it, so they don't wait for each other.
	mu        sync.RWMutex
	idleSince map[net.Conn]*atomic.Int64 // Unix nanoseconds, or inRequest
}

// inRequest stands in connections.idleSince while a connection has a request.
const inRequest = math.MaxInt64

// note is http.Server.ConnState.
func (cs *connections) note(c net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		cs.open.Add(1)
		if displaced := cs.add(c); displaced != nil {
			closeAtOnce(displaced)
		}
	case http.StateActive:
		cs.set(c, inRequest)
	case http.StateIdle:
		cs.set(c, time.Now().UnixNano())
	case http.StateClosed, http.StateHijacked:
		cs.forget(c)
		cs.open.Done()
	}
}

// add counts a connection. If there are too many then, it forgets the longest idle connection and
// returns it. That is the new connection if all others have requests.
func (cs *connections) add(c net.Conn) (displaced net.Conn) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.idleSince == nil {
		cs.idleSince = map[net.Conn]*atomic.Int64{}
	}
	now := time.Now().UnixNano()
	cs.idleSince[c] = new(atomic.Int64)
	cs.idleSince[c].Store(now)
	if len(cs.idleSince) <= cs.most {
		return nil
	}
	displaced, earliest := c, now
	for other, idle := range cs.idleSince {
		if since := idle.Load(); since < earliest {
			displaced, earliest = other, since
		}
	}
	delete(cs.idleSince, displaced)
	return displaced
}

// set changes the time of a connection, unless that was displaced.
func (cs *connections) set(c net.Conn, since int64) {
	cs.mu.RLock()
	defer cs.mu.RUnlock()
	if idle := cs.idleSince[c]; idle != nil {
		idle.Store(since)
	}
}

func (cs *connections) forget(c net.Conn) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.idleSince, c)
}

func closeAtOnce(c net.Conn) {
	_ = withoutTLS(c).Close() // The Close of TLS would write, and may wait. The client may have been first.
}

func withoutTLS(c net.Conn) net.Conn {
	if secured, ok := c.(*tls.Conn); ok {
		return secured.NetConn()
	}
	return c
}

// all lists the open connections.
func (cs *connections) all() []net.Conn {
	cs.mu.RLock()
	defer cs.mu.RUnlock()
	return slices.Collect(maps.Keys(cs.idleSince))
}

// idleBefore lists the connections that have had no request since a time.
func (cs *connections) idleBefore(limit time.Time) (idle []net.Conn) {
	cs.mu.RLock()
	defer cs.mu.RUnlock()
	for c, since := range cs.idleSince {
		if since.Load() < limit.UnixNano() {
			idle = append(idle, c)
		}
	}
	return idle
}
