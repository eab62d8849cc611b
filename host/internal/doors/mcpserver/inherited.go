package mcpserver

import (
	"encoding/json"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
)

// inheritance is what an upgrade passes on.
type inheritance struct {
	Relay    string                      `json:"relay"`
	Sessions map[string]inheritedSession `json:"sessions"`
}

// inheritedSession is a session on its way to the next process.
type inheritedSession struct {
	State change      `json:"state"`
	Used  time.Time   `json:"used"`
	Late  lateCancels `json:"late"`

	// These decide under which names the host knows the owner's sessions.
	Owner string      `json:"owner"`
	Role  access.Role `json:"role"`
	Pools []string    `json:"pools"`
}

// Inherit takes what [Endpoint.Sessions] has returned in the last process. It's called before Serve and Run. Until
// its client comes, a session has a stand-in for its owner, which is only good for closing the host's sessions.
func (e *Endpoint) Inherit(sessions []byte) {
	e.prepare()
	var passed inheritance
	_ = json.Unmarshal(sessions, &passed) // Without them, clients get 404 and begin anew.
	if passed.Relay != "" {
		e.relayName = passed.Relay
	}
	for id, last := range passed.Sessions {
		s := newSession(id, access.NewPrincipal(access.Token{Name: last.Owner, Role: last.Role, Pools: last.Pools}))
		s.apply(last.State)
		s.used, s.late = last.Used, last.Late
		_, _ = e.node.sessions.add(s) // The last process had the same limits.
	}
}

// Sessions encodes the open sessions for the process that takes over.
func (e *Endpoint) Sessions() []byte {
	e.prepare()
	all := map[string]inheritedSession{}
	for _, s := range e.node.sessions.all() {
		owner := s.owner.Load()
		all[s.id] = inheritedSession{
			State: *s.snapshot(), Used: time.Now().Add(-s.idle()), Late: s.lateForSuccessor(), Owner: owner.Name, Role: owner.Role, Pools: owner.Pools,
		}
	}
	e.handing.Do(func() { close(e.node.handedOver) })
	return encode(inheritance{Relay: e.relayName, Sessions: all})
}
