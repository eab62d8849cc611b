package rpc

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/peer"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxOperatorClients is how many of the places are kept for clients that run no calls, so that
	// an operator can reach a host that is full.
	maxOperatorClients = 16
	// maxSecondOnPort bounds the second connections at a node's port, which has that many places for them.
	maxSecondOnPort = 1024
	// fullLogInterval is the shortest time between two warnings that the host is full.
	fullLogInterval = time.Minute
)

// clientLimit bounds the connections of clients, since each takes one of the process's
// descriptors. When there is no place left, the client that has been idle for longest is asked to
// leave, and connects again with its next request. Clients with running requests stay, as do clients
// that offer tools.
type clientLimit struct {
	most   func() int // nil: there is no bound
	logger hclog.Logger

	mu        sync.Mutex // guards the fields below
	clients   map[*clientConn]struct{}
	leaving   int       // how many of the clients were asked to leave
	loggedAt  time.Time // the newest warning that the host is full
	refusedAt time.Time // the newest error that clients can't connect
}

func newClientLimit(most func() int, logger hclog.Logger) *clientLimit {
	return &clientLimit{most: most, logger: logger, clients: map[*clientConn]struct{}{}}
}

// admit counts a new connection. It returns nil if it had to close the connection, because every
// place is taken by a client that is at work.
func (l *clientLimit) admit(conn net.Conn) *clientConn {
	c := newClientConn(conn, l)
	if l.most == nil {
		return c
	}
	idle, gone := l.makeRoom(c)
	if idle != nil && !idle.askToLeave() {
		_ = idle.Close() // the client reads nothing, or its connection isn't set up yet
	}
	if gone != nil {
		_ = gone.Close() // it had time to leave by itself, or came too late
	}
	if gone != c {
		return c
	}
	return nil
}

// reportRefusal logs why a client can't be taken, such as a lack of descriptors. gRPC's server tries
// again without logging anything.
func (l *clientLimit) reportRefusal(err error) {
	if errors.Is(err, net.ErrClosed) {
		return
	}
	now := time.Now()
	l.mu.Lock()
	report := now.Sub(l.refusedAt) >= fullLogInterval
	if report {
		l.refusedAt = now
	}
	l.mu.Unlock()
	if report {
		l.logger.Error("clients can't connect", "error", err)
	}
}

// makeRoom adds c and chooses who makes room for it: idle is to be asked to leave, and gone, which
// may be c itself, is to be closed. Both may be nil.
func (l *clientLimit) makeRoom(c *clientConn) (idle, gone *clientConn) {
	most := l.most()
	l.mu.Lock()
	l.clients[c] = struct{}{}
	if len(l.clients) > most {
		gone = cmp.Or(l.longestIdle(c, alsoAsked), c)
	}
	full := l.isFull(most)
	if full {
		idle = l.longestIdle(c, onlyUnasked)
		if idle != nil {
			idle.asked = true
			l.leaving++
		}
		c.last = idle == nil
	}
	now := time.Now()
	warn := full && now.Sub(l.loggedAt) >= fullLogInterval
	if warn {
		l.loggedAt = now
	}
	n := len(l.clients)
	l.mu.Unlock()
	if warn {
		l.logger.Warn("there are as many clients as the limit of open files allows; idle ones have to connect again", "clients", n, "limit", most)
	}
	return idle, gone
}

// isFull reports whether only the places for operators are left. mu is held.
func (l *clientLimit) isFull(most int) bool {
	return len(l.clients)-l.leaving > most-min(maxOperatorClients, most/4)
}

// hasSecondPlace reports whether a client may have a second connection, beside those that are promised.
func (l *clientLimit) hasSecondPlace(c *clientConn, promised int) bool {
	below := math.MaxInt
	if l.most != nil {
		below = l.most() / 2
	}
	if !c.isUnix() {
		below = min(below, maxSecondOnPort)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.clients)+promised < below
}

// keep counts a connection as at work until it's closed. It returns false if the client has already
// been asked to leave.
func (l *clientLimit) keep(c *clientConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.running.Add(1)
	return !c.asked
}

// The values for the parameter asked of longestIdle.
const (
	alsoAsked   = true
	onlyUnasked = false
)

// longestIdle returns the client, other than c, that has been without a request for the longest time,
// or nil. Clients that were asked to leave count only if asked is set. mu is held.
func (l *clientLimit) longestIdle(c *clientConn, asked bool) (idle *clientConn) {
	for other := range l.clients {
		if other == c || other.running.Load() != 0 {
			continue
		}
		if other.asked && !asked {
			continue
		}
		if idle == nil || other.usedAt.Load() < idle.usedAt.Load() {
			idle = other
		}
	}
	return idle
}

func (l *clientLimit) remove(c *clientConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.clients[c]; ok && c.asked {
		l.leaving--
	}
	delete(l.clients, c)
}

// begin counts a request of a client until the function that it returns is called. If the client
// has one of the places for operators, begin refuses its work with rate_limited while the host is
// full and no other client is idle.
func (l *clientLimit) begin(ctx context.Context, method string) (end func(), err error) {
	c := clientOf(ctx)
	if c == nil || l.most == nil {
		return func() {}, nil
	}
	c.running.Add(1)
	if c.last && isWork(method) {
		if err := l.refuseWork(c); err != nil {
			c.end()
			return nil, err
		}
	}
	return c.end, nil
}

// isWork reports whether a request runs a tool or offers some. Operators' requests don't.
func isWork(method string) bool { return policy.Of(method).GetToolWork() }

// refuseWork returns an error if the places for operators are the only ones that c could have.
func (l *clientLimit) refuseWork(c *clientConn) error {
	most := l.most()
	l.mu.Lock()
	full := l.isFull(most) && l.longestIdle(c, onlyUnasked) == nil
	n := len(l.clients)
	l.mu.Unlock()
	if !full {
		return nil
	}
	e := errdefs.New(errdefs.RateLimited, "%d clients are at work, as many as the host's limit of open files allows", n)
	e.Hint = "close clients that aren't needed, or raise the limit where the host starts: `ulimit -n`, with systemd LimitNOFILE="
	return e
}

// clientOf is the connection that a request came over; nil: unknown.
func clientOf(ctx context.Context) *clientConn {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return nil
	}
	from, _ := p.Addr.(clientAddr)
	return from.client
}
