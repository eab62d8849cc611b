package mcpserver

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// session is one node's record of a client. It keeps nothing whose size the client chooses.
type session struct {
	id    string
	owner atomic.Pointer[access.Principal] // keeps its name; closes the host's sessions
	pipe  messageWriter                    // nil over HTTP
	ended chan struct{}

	mu        sync.Mutex // guards the fields below
	level     string
	pools     map[string]int // the generation of the host's session in each pool, which grows when one expires
	used      time.Time
	hasEnded  bool
	late      lateCancels
	requests  map[*context.CancelFunc]string   // the keys of the client's running requests
	questions map[string]chan<- mcptool.Answer // by the keys of their requests
}

// change is something that happens to a session, on any of the nodes that serve its client.
type change struct {
	Level   string          `json:"level,omitempty"`
	Pools   map[string]int  `json:"pools,omitempty"`
	Idle    *time.Duration  `json:"idle,omitempty"` // the time since a request; the nodes' clocks may differ
	End     bool            `json:"end,omitempty"`
	Request string          `json:"request,omitempty"` // the key of the request that is answered, or else cancelled
	Answer  *mcptool.Answer `json:"answer,omitempty"`
}

func newSession(id string, owner *access.Principal) *session {
	s := &session{id: id, ended: make(chan struct{}), pools: map[string]int{}, used: time.Now()}
	s.owner.Store(owner)
	return s
}

// requestKey is the same for a request's id and for that id inside a notification.
func requestKey(id any) string { return string(encode(id)) }

// refusedByClient begins the failure of a question that its client has answered with an error.
const refusedByClient = "it has refused: "

func answerChange(r *jsonrpc.Response) change {
	answer := &mcptool.Answer{Result: r.Result}
	if r.Error != nil {
		answer.Failure = fmt.Sprintf("%s%.1000s", refusedByClient, r.Error)
	}
	return change{Request: requestKey(r.ID.Raw()), Answer: answer}
}

// hostSession returns the host's session for the client's calls in a pool.
func (s *session) hostSession(pool string) driver.SessionID {
	s.mu.Lock()
	defer s.mu.Unlock()
	generation := s.pools[pool]
	s.pools[pool] = generation
	return hostSessionID(s.id, pool, generation)
}

// hostSessionID is the same on all nodes. Lists of sessions show it, so it doesn't reveal the client's id.
func hostSessionID(client, pool string, generation int) driver.SessionID {
	return driver.SessionID(toolhints.NameForConnection(fmt.Appendf(nil, "%q", []string{client, pool, strconv.Itoa(generation)})))
}

func digest(parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return hex.EncodeToString(sum[:13])
}

// enter notes a running request, which the client can cancel by its key.
func (s *session) enter(key string, cancel context.CancelFunc) (leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.requests == nil {
		s.requests = map[*context.CancelFunc]string{}
	}
	s.requests[&cancel] = key
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.used = time.Now()
		delete(s.requests, &cancel)
		if len(s.requests) == 0 {
			s.requests, s.questions = nil, nil // A map keeps the memory of its largest size.
		}
	}
}

// expect returns the channel for the answer to a question of a running request.
func (s *session) expect(key string) (_ <-chan mcptool.Answer, forget func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.questions == nil {
		s.questions = map[string]chan<- mcptool.Answer{}
	}
	answer := make(chan mcptool.Answer, 1)
	s.questions[key] = answer
	return answer, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.questions, key)
	}
}

// apply makes a change. It reports whether the change was for a request that this node has.
func (s *session) apply(c change) (delivered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.level = cmp.Or(c.Level, s.level)
	for pool, generation := range c.Pools {
		s.pools[pool] = max(s.pools[pool], generation)
	}
	if c.Idle != nil && *c.Idle < time.Since(s.used) {
		s.used = time.Now().Add(-*c.Idle)
	}
	if c.End && !s.hasEnded {
		s.hasEnded = true
		close(s.ended)
	}
	return c.Request != "" && s.deliver(c)
}

// deliver needs mu.
func (s *session) deliver(c change) (delivered bool) {
	if c.Answer != nil {
		waiting, found := s.questions[c.Request]
		if found {
			delete(s.questions, c.Request)
			waiting <- *c.Answer // It has room for one answer.
		}
		return found
	}
	for cancel, key := range s.requests {
		if key == c.Request {
			(*cancel)()
			delivered = true
		}
	}
	if !delivered {
		s.late.note(c.Request)
	}
	return delivered
}

// snapshot returns the change that brings another node's record up to date.
func (s *session) snapshot() *change {
	idle := s.idle()
	s.mu.Lock()
	defer s.mu.Unlock()
	return &change{Level: s.level, Pools: maps.Clone(s.pools), Idle: &idle, End: s.hasEnded}
}

func (s *session) idle() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.requests) > 0 {
		return 0
	}
	return time.Since(s.used)
}

// changeEverywhere makes a change on all nodes that know a session. This node learns from their replies in
// which pools the client has sessions, and when it was last heard of.
func (n *node) changeEverywhere(ctx context.Context, s *session, c change) {
	if s.apply(c) {
		return
	}
	for _, r := range n.broadcast(context.WithoutCancel(ctx), message{Session: s.id, Change: c}) {
		if r.Session != nil {
			s.apply(change{Pools: r.Session.Pools, Idle: r.Session.Idle})
		}
	}
}

// closeHostSessions ends the host's sessions of a client that has left.
func (n *node) closeHostSessions(ctx context.Context, s *session) {
	ctx, cancel := context.WithTimeout(access.With(context.WithoutCancel(ctx), s.owner.Load()), closeTimeout)
	defer cancel()
	for pool, generation := range s.snapshot().Pools {
		_ = n.Host.CloseSession(ctx, string(hostSessionID(s.id, pool, generation))) // If this fails, the session expires.
	}
}
