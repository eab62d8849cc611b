package mcpserver

import (
	"encoding/json"
	"time"

	"github.com/snakepit-go/snakepit/host/access"
)

// inheritedSession is a session on its way to the next process.
type inheritedSession struct {
	State change    `json:"state"`
	Used  time.Time `json:"used"`

	// These decide under which names the host knows the owner's sessions.
	Owner string      `json:"owner"`
	Role  access.Role `json:"role"`
	Pools []string    `json:"pools"`
}

// Inherit takes what [Endpoint.Sessions] has returned in the last process. It's called before Serve. Until
// its client comes, a session has a stand-in for its owner, which is only good for closing the host's sessions.
func (e *Endpoint) Inherit(sessions []byte) {
	e.prepare()
	var all map[string]inheritedSession
	_ = json.Unmarshal(sessions, &all) // Without them, clients get 404 and begin anew.
	for id, last := range all {
		s := newSession(id, access.NewPrincipal(access.Token{Name: last.Owner, Role: last.Role, Pools: last.Pools}))
		s.apply(last.State)
		s.used = last.Used
		_, _ = e.node.sessions.add(s) // The last process had the same limits.
	}
}

// Sessions encodes the open sessions for the process that takes over.
func (e *Endpoint) Sessions() []byte {
	e.prepare()
	all := map[string]inheritedSession{}
	for _, s := range e.node.sessions.all() {
		owner := s.owner.Load()
		all[s.id] = inheritedSession{State: *s.snapshot(), Used: time.Now().Add(-s.idle()), Owner: owner.Name, Role: owner.Role, Pools: owner.Pools}
	}
	return encode(all)
}
