package mcpserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	sessionTimeout = 30 * time.Minute
	maxSessions    = 1024  // of one owner
	maxAllSessions = 16384 // of all owners, and also the number of ended sessions that are remembered
	maxSessionID   = 96
	maxExpiring    = 32 // sessions that are ended at once
)

// sessionID is the id of an HTTP client's session. It has all that a node needs of the request initialize,
// so any node can serve the client. Its digest ties it to its owner's name. An owner that makes up an id
// gets nothing that initialize wouldn't give it.
type sessionID struct {
	text      string
	abilities string
	begun     time.Time
}

func newSessionID(owner, abilities string) string {
	head := fmt.Sprintf("%s.%d.%s", rand.Text(), time.Now().Unix(), abilities)
	return head + "." + digest(head, owner)
}

func parseSessionID(text, owner string) (sessionID, bool) {
	parts := strings.SplitN(text, ".", 4)
	if len(text) > maxSessionID || len(parts) != 4 || parts[3] != digest(strings.Join(parts[:3], "."), owner) {
		return sessionID{}, false
	}
	seconds, err := strconv.ParseInt(parts[1], 10, 64)
	isKnown := strings.Trim(parts[2], canElicit+canSample) == ""
	return sessionID{text: text, abilities: parts[2], begun: time.Unix(seconds, 0)}, err == nil && isKnown
}

// sessionTable has the sessions of HTTP clients. The zero value is empty.
type sessionTable struct {
	mu     sync.Mutex // guards the fields below
	open   map[string]*session
	counts map[string]int // by owner
	// The ids of ended sessions are in two sets. The older set is dropped when the newer one is full.
	ended, endedBefore map[string]bool
}

// add stores a session, or returns the stored session with its id. It fails with rate_limited.
func (t *sessionTable) add(s *session) (*session, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.open[s.id] != nil:
		return t.open[s.id], nil
	case t.counts[s.owner.Load().Name] >= maxSessions:
		return nil, errdefs.New(errdefs.RateLimited, "the token has %d MCP sessions; an unused one ends after %s", maxSessions, sessionTimeout)
	case len(t.open) >= maxAllSessions:
		t.remove(t.mostDispensable())
	case t.open == nil:
		t.open, t.counts = map[string]*session{}, map[string]int{}
	}
	t.open[s.id] = s
	t.counts[s.owner.Load().Name]++
	return s, nil
}

// mostDispensable returns the session that is idle for the longest time, among those of the owners with the
// most sessions. So a few owners can't push the others out. It needs mu.
func (t *sessionTable) mostDispensable() *session {
	return slices.MaxFunc(slices.Collect(maps.Values(t.open)), func(a, b *session) int {
		return cmp.Or(cmp.Compare(t.counts[a.owner.Load().Name], t.counts[b.owner.Load().Name]), cmp.Compare(a.idle(), b.idle()))
	})
}

func (t *sessionTable) find(id string) (s *session, hasEnded bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.open[id], t.ended[id] || t.endedBefore[id]
}

func (t *sessionTable) all() []*session {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.open))
}

// apply changes a session, and returns its state. It returns nil for an unknown session.
func (t *sessionTable) apply(id string, c change) *change {
	s, hasEnded := t.find(id)
	switch {
	case hasEnded:
		return &change{End: true}
	case s == nil:
		return nil
	case c.End:
		t.end(s)
	}
	s.apply(c)
	return s.snapshot()
}

// end ends a session on this node. It returns false if the session had ended before.
func (t *sessionTable) end(s *session) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open[s.id] != s {
		return false
	}
	t.remove(s)
	return true
}

// remove ends an open session. It needs mu.
func (t *sessionTable) remove(s *session) {
	s.apply(change{End: true})
	delete(t.open, s.id)
	t.counts[s.owner.Load().Name]--
	if t.counts[s.owner.Load().Name] == 0 {
		delete(t.counts, s.owner.Load().Name)
	}
	if t.ended == nil || len(t.ended) >= maxAllSessions {
		t.endedBefore, t.ended = t.ended, map[string]bool{}
	}
	t.ended[s.id] = true
}

// sessionOwner returns the principal that a session keeps. The session of a token ends with that token.
// The session of a JWT goes on with the subject's next JWT, so it keeps neither expiry nor claims.
func sessionOwner(p *access.Principal) *access.Principal {
	if !strings.HasPrefix(p.Name, "jwt:") { // No token's name has a colon.
		return p
	}
	return access.NewPrincipal(access.Token{Name: p.Name, Role: access.Call})
}

// endSession ends a client's session on all nodes, and the host's sessions with it.
func (n *node) endSession(ctx context.Context, s *session) {
	if n.endEverywhere(ctx, s) {
		n.closeHostSessions(ctx, s)
	}
}

// endEverywhere reports false, and does nothing, if the session has ended before: a client whose stream ends with
// its token sends DELETE just as expireSessions finds the session.
func (n *node) endEverywhere(ctx context.Context, s *session) bool {
	if !n.sessions.end(s) {
		return false
	}
	n.changeEverywhere(ctx, s, change{End: true})
	return true
}

// keepExpiring ends the sessions of clients until ctx ends. A close of the host's sessions may wait for a worker, so
// these closes have a queue. If it's full, the host's sessions are left to their own time to live.
func (n *node) keepExpiring(ctx context.Context) {
	ended := make(chan *session, maxAllSessions)
	var expiring sync.WaitGroup
	defer expiring.Wait()
	expiring.Go(func() { every(ctx, func() { n.expireSessions(ctx, ended) }) })
	for ctx.Err() == nil {
		select {
		case s := <-ended:
			n.closeHostSessions(ctx, s)
		case <-ctx.Done():
		}
	}
}

// expireSessions ends the sessions whose tokens have ended, and those that no node has heard from. Each takes
// messages to the other nodes, so many end at once.
func (n *node) expireSessions(ctx context.Context, ended chan<- *session) {
	var enders errgroup.Group
	enders.SetLimit(maxExpiring)
	for _, s := range n.sessions.all() {
		s.forgetUnwatchedCancels()
		if ctx.Err() == nil && s.hasExpired() {
			enders.Go(func() error { n.expire(ctx, s, ended); return nil })
		}
	}
	_ = enders.Wait() // None fails.
}

func (n *node) expire(ctx context.Context, s *session, ended chan<- *session) {
	if s.idle() >= sessionTimeout {
		n.changeEverywhere(ctx, s, change{})
	}
	if !s.hasExpired() || !n.endEverywhere(ctx, s) {
		return
	}
	select {
	case ended <- s:
	default:
	}
}

func (s *session) hasExpired() bool {
	return s.idle() >= sessionTimeout || s.owner.Load().Valid() != nil
}
