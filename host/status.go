package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/stats"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// State is the phase of a host's life.
type State string

// The states of a host.
const (
	StateStarting State = "starting" // not every pool has had a worker yet
	StateReady    State = "ready"
	StateDraining State = "draining" // running calls may finish; no new ones
	StateStopped  State = "stopped"
)

// Status is the state of a host.
type Status struct {
	Node      string
	State     State
	StartedAt time.Time
	Pools     []poolstatus.Pool // sorted by name
	Sessions  int               // in use on this host
	Jobs      int               // that wait or run on this host
	// Refused counts by reason the calls that failed before they had a pool, and failed
	// calls of host tools.
	Refused map[errdefs.Reason]uint64
	// Forwarded counts the calls of this node's callers that other nodes have started. A
	// further attempt counts again.
	Forwarded uint64
}

// Status returns the state of the host and its pools.
func (h *Host) Status() Status {
	s := Status{
		Node: h.cfg.Node, State: h.state(), StartedAt: h.started,
		Sessions: h.sessions.Len(), Jobs: h.callIDs.Jobs() + h.stored.Running(), Refused: h.refused.ByReason(), Forwarded: h.routes.forwarded(),
	}
	for _, p := range h.pools.Serving() {
		s.Pools = append(s.Pools, p.Status())
	}
	return s
}

func (h *Host) state() State {
	switch h.life.Phase() {
	case lifetime.Stopped:
		return StateStopped
	case lifetime.Draining, lifetime.Closed, lifetime.Stopping:
		return StateDraining
	case lifetime.Serving:
	}
	for _, p := range h.pools.Serving() {
		if !p.EverReady() {
			return StateStarting
		}
	}
	if !h.running.Load() {
		return StateStarting
	}
	return StateReady
}

// Pools lists the names of the pools that take calls, sorted. It takes no lock.
func (h *Host) Pools() []string { return h.pools.Names() }

// Workers lists the workers of one pool, or with an empty name of all pools, sorted by
// pool, then by seat. A dead worker is listed until it's replaced.
func (h *Host) Workers(name string) []poolstatus.Worker { return h.pools.Workers(name) }

// ToolCalls returns the ended calls by pool and tool.
func (h *Host) ToolCalls() map[string]map[string]stats.ToolTotals {
	all := map[string]map[string]stats.ToolTotals{}
	for _, p := range h.pools.Serving() {
		all[p.Name()] = p.ToolCalls().Totals()
	}
	return all
}

// CheckPool fails unless a pool can serve calls now. It blocks for less than a second.
// Errors: pool_not_found, and those of [pool.Pool.Check].
func (h *Host) CheckPool(ctx context.Context, name string) error {
	p := h.pools.Named(name)
	if p == nil {
		return h.resolver.poolNotFound(name)
	}
	return p.Check(ctx)
}
