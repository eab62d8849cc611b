package mcpserver

import (
	"context"
	"encoding/json"
	"time"
)

// inheritedSession is a session of the last process whose client hasn't come to this process yet.
type inheritedSession struct {
	State change    `json:"state"`
	Used  time.Time `json:"used"`
}

// Inherit takes what [Endpoint.Sessions] has returned in the last process. It's called before Serve.
func (e *Endpoint) Inherit(sessions []byte) {
	_ = json.Unmarshal(sessions, &e.inherited) // Without them, clients get 404 and begin anew.
}

// Sessions encodes the open sessions for the process that takes over.
func (e *Endpoint) Sessions() []byte {
	e.start(context.Background())
	all := map[string]inheritedSession{}
	for _, s := range e.node.sessions.all() {
		all[s.id] = inheritedSession{State: *s.snapshot(), Used: time.Now().Add(-s.idle())}
	}
	for id, s := range e.inherited {
		own, hasEnded := e.node.sessions.find(id)
		if own == nil && !hasEnded && time.Since(s.Used) < sessionTimeout && len(all) < maxAllSessions {
			all[id] = s
		}
	}
	return encode(all)
}
