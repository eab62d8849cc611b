package host

import (
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ResumeWait is how long resumable calls wait for the next host; zero: they end with this one.
func (h *Host) ResumeWait() time.Duration { return h.cfg.ResumeWait }

// LeaveCalls ends a host that was told to Leave, if all its calls can go on under the next one, and
// reports whether it did. Their callers get host_unreachable. It doesn't block, and only one
// goroutine calls it.
func (h *Host) LeaveCalls() bool {
	if n := h.resumable.Load(); n == 0 || n != h.gate.inside.Load() || !h.leaving.Load() || pool.IsDone(h.callsLeft) {
		return false
	}
	if slices.ContainsFunc(h.order, func(p *pool.Pool) bool { return !p.CanLeaveCalls() }) {
		return false
	}
	h.leavesCalls.Store(true)
	h.gate.shut(gateClosed)
	for _, p := range h.order {
		p.LeaveCalls()
	}
	close(h.callsLeft)
	return true
}

// keep says why a run outlives this host. In a cluster only the homes of sessions are taken over.
func (c *Call) keep(g *pool.Grant, inv driver.Invocation) driver.Keep {
	switch {
	case !c.req.Resumable || !driver.Keeps(g.Worker()), c.host.routes != nil && (inv.Session == "" || inv.Away):
		return 0
	case c.req.Named:
		return driver.KeepNamed
	}
	return driver.KeepResumable
}

// enterResumable counts a call in the gate whose caller asks the next host for it, and reports
// whether it did.
func (c *Call) enterResumable() bool {
	if !c.req.Resumable || c.host.cfg.ResumeWait == 0 {
		return false
	}
	c.host.resumable.Add(1)
	return true
}

func (h *Host) leaveResumable(counted bool) {
	if counted {
		h.resumable.Add(-1)
	}
}

// explainLeft tells the caller of a call that LeaveCalls has ended to come again.
func (c *Call) explainLeft(err error) error {
	if reason := errdefs.ReasonOf(err); !c.host.leavesCalls.Load() || reason != errdefs.Draining && reason != errdefs.Cancelled {
		return err
	}
	e := errdefs.New(errdefs.HostUnreachable, "the host has left the call to the process that takes over")
	e.MayHaveRun, e.RetryAfter = errdefs.MayHaveRun(err), resumePoll
	return e
}
