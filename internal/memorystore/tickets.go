package memorystore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	secretSize = 16
	// offerLife is how long a ticket for reading is good.
	offerLife = time.Minute
	// offersPerSession bounds the unused tickets for reading. A further one revokes the session's oldest.
	offersPerSession = 8
)

// tickets are the secrets that admit workers. They're looked up by their SHA-256, so the time of a
// look-up says nothing about any secret.
type tickets struct {
	mu     sync.Mutex // guards all below
	all    map[hash]*ticket
	offers map[driver.SessionID][]*ticket // oldest first
}

// serveFunc takes over a worker's connection, and sees to it that the connection is closed.
type serveFunc func(ctx context.Context, conn net.Conn)

type ticket struct {
	key     hash
	serve   serveFunc
	session driver.SessionID // of an offer
	expiry  *time.Timer      // nil: it isn't an offer
}

func newTickets() *tickets {
	return &tickets{all: map[hash]*ticket{}, offers: map[driver.SessionID][]*ticket{}}
}

func newTicket(serve serveFunc) (*ticket, []byte) {
	secret := make([]byte, secretSize)
	_, _ = rand.Read(secret) // never fails
	return &ticket{key: sha256.Sum256(secret), serve: serve}, secret
}

// issue makes a ticket that is good until it's redeemed.
func (ts *tickets) issue(serve serveFunc) (secret []byte) {
	t, secret := newTicket(serve)
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.all[t.key] = t
	return secret
}

// offer makes a ticket that expires.
func (ts *tickets) offer(session driver.SessionID, serve serveFunc) (secret []byte) {
	t, secret := newTicket(serve)
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if earlier := ts.offers[session]; len(earlier) == offersPerSession {
		ts.remove(earlier[0])
	}
	t.session, t.expiry = session, time.AfterFunc(offerLife, func() { ts.redeem(secret) })
	ts.all[t.key] = t
	ts.offers[session] = append(ts.offers[session], t)
	return secret
}

// redeem ends a ticket, and returns what serves its connection; nil: there is no such ticket.
func (ts *tickets) redeem(secret []byte) serveFunc {
	key := sha256.Sum256(secret)
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := ts.all[key]
	if t == nil {
		return nil
	}
	ts.remove(t)
	return t.serve
}

func (ts *tickets) revokeAll() {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for _, t := range ts.all {
		ts.remove(t)
	}
}

// remove forgets a ticket. ts.mu is held.
func (ts *tickets) remove(t *ticket) {
	delete(ts.all, t.key)
	if t.expiry == nil {
		return
	}
	t.expiry.Stop()
	ts.offers[t.session] = slices.DeleteFunc(ts.offers[t.session], func(other *ticket) bool { return other == t })
	if len(ts.offers[t.session]) == 0 {
		delete(ts.offers, t.session)
	}
}
