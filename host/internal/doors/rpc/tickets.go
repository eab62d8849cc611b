package rpc

import (
	"context"
	"crypto/rand"
	"net"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/mux"
)

// tickets holds the tickets that streams of Mux have given out, and that no connection has shown yet.
type tickets struct {
	mu      sync.Mutex // guards waiting
	waiting map[string]chan<- *clientConn
}

// issue makes a ticket. The connection that shows it arrives on the channel.
func (t *tickets) issue() (ticket []byte, arrived chan *clientConn) {
	ticket = make([]byte, mux.TicketSize)
	arrived = make(chan *clientConn, 1)
	_, _ = rand.Read(ticket) // never fails
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waiting == nil {
		t.waiting = map[string]chan<- *clientConn{}
	}
	t.waiting[string(ticket)] = arrived
	return ticket, arrived
}

func (t *tickets) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.waiting)
}

// redeem hands a connection to the ticket's stream, which closes it. It returns false for an unknown
// ticket. A nil connection withdraws the ticket.
func (t *tickets) redeem(ticket []byte, c *clientConn) bool {
	t.mu.Lock()
	arrived := t.waiting[string(ticket)]
	delete(t.waiting, string(ticket))
	t.mu.Unlock()
	if arrived != nil {
		arrived <- c // never blocks, since a ticket is redeemed only once
	}
	return arrived != nil
}

// offerSocket returns a ticket for a second connection of a stream's client, which has the stream's rights. It
// returns none if places for clients are scarce. await must then be called. It
// blocks until the connection is there, and returns nil if ctx ends before. The connection is closed when ctx ends.
func (a *api) offerSocket(ctx context.Context) (ticket []byte, await func() net.Conn) {
	if c := clientOf(ctx); c == nil || !a.clients.hasSecondPlace(c, a.tickets.count()) {
		return nil, nil
	}
	ticket, arrived := a.tickets.issue()
	context.AfterFunc(ctx, func() { a.tickets.redeem(ticket, nil) })
	return ticket, func() net.Conn {
		c := <-arrived
		if c == nil {
			return nil
		}
		context.AfterFunc(ctx, func() { _ = c.Close() }) // ends a wait for the client
		if !c.limit.keep(c) || c.SetDeadline(time.Time{}) != nil {
			return nil
		}
		return c.Conn
	}
}

func (c *clientConn) isUnix() bool {
	_, ok := c.Conn.(*net.UnixConn)
	return ok
}
