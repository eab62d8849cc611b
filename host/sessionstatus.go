package host

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// SessionStatus is the state of a session.
type SessionStatus struct {
	driver.Session

	Node      string    // the node that owns it
	ExpiresAt time.Time // the time when it expires unless it's used before; zero: never, or not known here
	Away      bool      // another node owns it; only that node knows when it expires
	UsedAt    time.Time // as in driver.SessionUse; zero: not known. Only lists set UsedAt and StateSize.
	StateSize uint64    // of the state's keys and values, in bytes

	Memory *SessionMemory // nil: the session has never used ctx.session.memory

	HookDataLost bool // it has left a worker without its save hook's result, and nobody has accepted that loss yet
}

// SessionMemory is the state of a session's memory.
type SessionMemory struct {
	Size            uint64    // of the last checkpoint, in bytes
	CheckpointAt    time.Time // when that checkpoint was taken; zero: there's none yet
	Nodes           []string  // the nodes that are up and have the checkpoint, as in SessionStatus.Node
	Asleep          bool      // no worker has the memory; the session's next call loads it
	UnpicklableKeys int       // how many keys the checkpoint lacks, because their values can't be pickled
	LostCalls       uint64    // the calls that were lost with a worker, until the session's next checkpoint
	MayHaveLostMore bool      // further calls may be lost, which no host has counted
	CheckpointsFail bool      // the last attempt at a checkpoint has failed
	Unloadable      bool      // the last attempt to load the checkpoint has failed
}

// SessionStatuses lists the sessions of one pool, or with an empty name of all pools,
// sorted by id. A call under way counts as a use.
func (h *Host) SessionStatuses(ctx context.Context, pool string) ([]SessionStatus, error) {
	list, _, err := h.SessionPage(ctx, replicated.SessionQuery{Pool: pool})
	return list, err
}

// SessionPage is SessionStatuses for one page. It's for the doors of this module.
func (h *Host) SessionPage(ctx context.Context, q replicated.SessionQuery) ([]SessionStatus, replicated.SessionCounts, error) {
	records, counts, err := h.findSessions(ctx, q)
	if err != nil {
		return nil, counts, err
	}
	ctx, cancel := context.WithTimeout(ctx, useWait) // A store of jobs that hangs costs the list only its times of expiry.
	defer cancel()
	list := make([]SessionStatus, len(records))
	now := time.Now()
	for i, r := range records {
		list[i] = h.sessionStatus(ctx, r)
		list[i].TTL = h.sessions.TTLOf(ctx, r)
		if !list[i].Away && list[i].TTL > 0 {
			list[i].ExpiresAt = h.sessions.Find(r.ID).ExpiresAt(now)
		}
		list[i].StateSize = h.stateSize(ctx, r.ID)
	}
	h.fillLastUse(ctx, list, q.Limit > 0)
	return list, counts, nil
}

func (h *Host) stateSize(ctx context.Context, id driver.SessionID) (size uint64) {
	// The list's time may be up, but this read doesn't block. A session that has ended meanwhile has no state.
	state, _ := h.cfg.Registry.State(context.WithoutCancel(ctx), id)
	for key, value := range state {
		size += uint64(len(key)) + uint64(len(value.Bytes))
	}
	return size
}

// fillLastUse asks other nodes only for a page, since each of their sessions takes a request. A session whose node
// doesn't answer gets no time.
func (h *Host) fillLastUse(ctx context.Context, list []SessionStatus, isPage bool) {
	const maxAsking, patience = 16, useWait / 4 // The web page asks for its list every two seconds.
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var asking errgroup.Group
	asking.SetLimit(maxAsking)
	for i, s := range list {
		if !s.Away {
			list[i].UsedAt = h.sessions.LastCallOf(s.ID)
		} else if isPage && s.Node != "" && !h.isUnavailable(s.Node) && ctx.Err() == nil {
			asking.Go(func() error {
				use, err := h.useOf(ctx, s)
				list[i].UsedAt = use.UsedAt
				return err
			})
		}
	}
	if err := asking.Wait(); err != nil {
		h.log.Debug("when some sessions were used isn't known", "error", err)
	}
}

func (h *Host) findSessions(ctx context.Context, q replicated.SessionQuery) ([]driver.Session, replicated.SessionCounts, error) {
	if q.Limit > 0 {
		return h.cfg.Registry.SessionPage(ctx, q)
	}
	all, err := h.cfg.Registry.Sessions(ctx)
	page, counts := replicated.SelectPage(all, q, func(s driver.Session) (id, pool string) { return string(s.ID), s.Pool })
	return page, counts, err
}

// sessionStatus leaves the time to live as it's recorded, and the expiry out, since those may need the store of jobs.
func (h *Host) sessionStatus(ctx context.Context, r driver.Session) SessionStatus {
	s := SessionStatus{Session: r, Node: cmp.Or(r.Owner.Node, h.cfg.Node), Away: h.sessions.OwnsElsewhere(r.Owner)}
	if h.sessions.IsNobody(r.Owner) {
		s.Node = ""
	}
	// The list's time may be up, but this read doesn't block. A session that has ended meanwhile has no mark.
	s.HookDataLost, _ = h.sessions.IsUnsaved(context.WithoutCancel(ctx), r.ID)
	if memory, ok := h.sessions.Memory.Status(r, h.sessions.OwnsElsewhere(r.Owner)); ok {
		s.Memory = new(SessionMemory(memory))
		if len(memory.Nodes) == 0 && !memory.CheckpointAt.IsZero() { // The record of a host without other nodes names none.
			s.Memory.Nodes = []string{s.Node}
		} else {
			s.Memory.Nodes = slices.DeleteFunc(s.Memory.Nodes, h.isUnavailable)
		}
	}
	return s
}

// isUnavailable reports whether an entry of a record's Nodes names no node that is up.
func (h *Host) isUnavailable(node string) bool {
	return node == checkpoint.NoNode || (h.routes != nil && !h.cfg.Registry.Serves(node))
}

// MemoryStats has the figures of this node's sessions that use their memory. It's for the metrics of this module.
func (h *Host) MemoryStats() durability.MemoryStats { return h.sessions.Memory.Stats() }

// SessionFullness says how near the sessions are to max_sessions, and their checkpoints to the store's limit. It's for
// the status and the metrics of this module.
func (h *Host) SessionFullness(ctx context.Context) (count, store sessions.Fullness) {
	return h.sessions.CountFullness(ctx), h.sessions.StoreFullness(ctx)
}

// SessionWarnings says which limits of sessions are near, and which replaced workers stay for their sessions. It's for
// the status of this module, which the role read gets too.
func (h *Host) SessionWarnings(ctx context.Context) []string {
	count, store := h.SessionFullness(ctx)
	all := []string{count.Warning, store.Warning}
	for _, p := range h.pools.Serving() {
		if _, err := p.Staying(); err != nil {
			e := errdefs.Of(err)
			all = append(all, e.PublicText()+": "+e.Hint)
		}
	}
	return slices.DeleteFunc(all, func(text string) bool { return text == "" })
}
