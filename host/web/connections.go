package web

import (
	"crypto/tls"
	"math"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// connections bounds their number. A new one takes the place of the one that has had no request for
// longest, so that silent ones keep nobody out.
type connections struct {
	most      int
	count     atomic.Int64
	idleSince sync.Map // *atomic.Int64 by net.Conn; MaxInt64 during a request
	open      sync.WaitGroup
}

// note is http.Server.ConnState.
func (cs *connections) note(c net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		cs.open.Add(1)
		cs.idleSince.Store(c, new(atomic.Int64))
		cs.set(c, time.Now().UnixNano())
		if cs.count.Add(1) > int64(cs.most) {
			cs.closeLongestIdle()
		}
	case http.StateActive:
		cs.set(c, math.MaxInt64)
	case http.StateIdle:
		cs.set(c, time.Now().UnixNano())
	case http.StateClosed, http.StateHijacked:
		cs.forget(c)
		cs.open.Done()
	}
}

func (cs *connections) set(c net.Conn, since int64) {
	found, _ := cs.idleSince.Load(c)
	if idle, ok := found.(*atomic.Int64); ok {
		idle.Store(since)
	}
}

func (cs *connections) forget(c net.Conn) {
	if _, found := cs.idleSince.LoadAndDelete(c); found {
		cs.count.Add(-1)
	}
}

// closeLongestIdle always finds one, since the new one is idle.
func (cs *connections) closeLongestIdle() {
	var longest net.Conn
	earliest := int64(math.MaxInt64)
	for key, value := range cs.idleSince.Range {
		idle, _ := value.(*atomic.Int64)
		if since := idle.Load(); since < earliest {
			longest, _ = key.(net.Conn)
			earliest = since
		}
	}
	cs.forget(longest)
	if secured, ok := longest.(*tls.Conn); ok {
		longest = secured.NetConn() // its own Close would write, and may wait
	}
	_ = longest.Close() // its client may have been first
}
