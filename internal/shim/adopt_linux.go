package shim

import (
	"cmp"
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// adoptTime is how long AttachAdopter waits for a shim's welcome. The dead host's sessions
// wait meanwhile, and are moved without a shim that hangs.
const adoptTime = time.Second

// AttachAdopter connects to the shim of another host that is dead, to take over its workers.
// instance is the dead host's instance. AttachAdopter fails with [AttachedError] unless the process
// of the shim's last host is verifiably gone.
//
// A shim that is older than adoption takes the caller for its own host that came back. It's
// left again at once: otherwise it would refuse the next start of its own host, as if there
// were two.
func AttachAdopter(socket, instance string, s Settings) (*Client, error) {
	h := newHello(instance, s)
	h.Adopt = true
	return attach(socket, h)
}

// Adopted reports whether the shim was another host's.
func (c *Client) Adopted() bool { return c.adopted }

// Guard is the shim's guard, as the PID namespace around the pair numbers it. Its pid is zero
// if the shim didn't report it.
func (c *Client) Guard() proc.ID { return c.guard }

// Settle returns once the shim has done all that it was asked for so far. It fails
// with [ErrGone], and with ctx's error.
func (c *Client) Settle(ctx context.Context) error {
	return c.ask(ctx, request{Op: opNote}) // a note without a worker does nothing, but the shim answers it
}

// readRefusal reads the rest of a refusal, and returns it as an [AttachedError].
func (c *Client) readRefusal(w welcome) error {
	e := &AttachedError{PID: max(w.Attached, 0), Heir: w.Adopted} // unseen is negative, and becomes zero
	for {
		for _, s := range w.Workers {
			e.Kept = append(e.Kept, Kept{Worker: s.Worker, Token: s.Token, Note: s.Note})
		}
		if !w.More {
			return e
		}
		var err error
		if w, err = c.readWelcome(); err != nil {
			return err // an incomplete list would have some of those workers killed
		}
	}
}

// hasHost reports whether the workers have a host that keeps the sender of h from taking them.
// The shim's own host may come back as soon as the last connection has ended. An adopter has
// to wait until the last host's process is dead: a host that has only detached may be handing
// its workers to its successor.
func (s *shim) hasHost(h hello) bool {
	switch {
	case !h.Adopt:
		return s.host != nil && s.hostLives()
	case s.host != nil:
		return !s.host.peer.gone()
	default:
		return !s.lastHost.gone()
	}
}

// refusal says which process has the workers. If that process has adopted them, their former host also
// gets the list of them. The former host then leaves them alone and starts without them.
func (s *shim) refusal() welcome {
	w := welcome{Error: "another host has the workers", Attached: unseen}
	switch {
	case s.host == nil && s.lastHost != nil:
		w.Attached = cmp.Or(s.lastHost.pid, unseen)
	case s.host != nil:
		w.Attached = cmp.Or(s.host.peer.pid, unseen)
		w.Adopted = s.adopted
	}
	if !w.Adopted {
		return w
	}
	for _, c := range s.workers {
		if c.exit == nil {
			w.Workers = append(w.Workers, c.survivor())
		}
	}
	return w
}

// closeLastHost closes the pidfd of the last host.
func (s *shim) closeLastHost() {
	if s.lastHost != nil {
		s.lastHost.close()
		s.lastHost = nil
	}
}
