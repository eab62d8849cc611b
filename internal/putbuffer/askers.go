package putbuffer

import (
	"net"
	"slices"
	"sync"
)

// maxAskers bounds the connections to all buffers of a Set.
const maxAskers = 128

// askers are the connections that have no answer yet. Any local process can connect, so the oldest
// connection gives way to a new one: silent ones can't keep workers out. A worker that is cut off asks again.
type askers struct {
	mu  sync.Mutex // guards all
	all []asker    // the oldest first
}

type asker struct {
	conn *net.UnixConn
	at   *net.UnixListener
}

func (a *askers) add(conn *net.UnixConn, at *net.UnixListener) {
	a.mu.Lock()
	a.all = append(a.all, asker{conn, at})
	var oldest *net.UnixConn
	if len(a.all) > maxAskers {
		oldest = a.all[0].conn
		a.all = slices.Delete(a.all, 0, 1)
	}
	a.mu.Unlock()
	if oldest != nil {
		_ = oldest.Close() // its goroutine may have closed it
	}
}

// drop closes and forgets the connections that match.
func (a *askers) drop(matches func(asker) bool) {
	var dropped []*net.UnixConn
	a.mu.Lock()
	a.all = slices.DeleteFunc(a.all, func(one asker) bool {
		if !matches(one) {
			return false
		}
		dropped = append(dropped, one.conn)
		return true
	})
	a.mu.Unlock()
	for _, conn := range dropped {
		_ = conn.Close() // nothing is left to be written
	}
}
