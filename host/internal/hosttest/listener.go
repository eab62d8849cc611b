package hosttest

import (
	"net"
	"sync"
)

// BreakableListener is a listener whose connections a test can break.
type BreakableListener struct {
	net.Listener

	mu    sync.Mutex // guards conns
	conns []net.Conn
}

// Accept implements net.Listener.
func (l *BreakableListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		l.mu.Lock()
		l.conns = append(l.conns, c)
		l.mu.Unlock()
	}
	return c, err
}

// BreakAll closes all connections that were accepted so far.
func (l *BreakableListener) BreakAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		_ = c.Close()
	}
}
