package host

import (
	"math"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
)

// OwnerChanged handles the news that this node has begun to own a session, or has ceased
// to. When it has ceased to, calls that wait for their turn in the session fail with
// session_moved, and the workers that run its calls are killed. It's called in the order of
// the changes, by one goroutine, and doesn't block.
func (h *Host) OwnerChanged(c driver.OwnerChange) {
	h.sessions.OwnerChanged(c)
	h.routes.wake()
	h.callIDs.OwnersChanged()
}

// killFor ends a worker that runs calls of a session that this node doesn't own any more.
// It doesn't block.
func (h *Host) killFor(m *pool.Member, why string) {
	if rest := m.Pool().KillFor(m, why); rest != nil {
		h.background(rest)
	}
}

// Disown gives up all sessions except local ones, because the lease under which this node
// owned them is gone for good. It returns once every worker that runs a call of such a
// session, or is pinned by one, has been sent its end.
//
// The order matters: the sessions are taken out of service first, then the workers are
// killed, and only then are the homes unpinned. A frozen worker that was unpinned before
// its end could be thawed and go on.
func (h *Host) Disown() {
	h.sessions.ForgetLastHomes()
	h.abandonAdoptions()
	forget := h.sessions.DisownAll()
	for _, p := range h.pools.All() {
		for _, m := range p.Bound() {
			h.killFor(m, "the node's lease is gone for good")
		}
	}
	forget()
}

// LeaseEnded handles the news that this node's lease ended so long ago that other nodes may
// own its sessions. Their calls fail with fenced, and those that run may have run. Frozen
// workers stay, but get no calls until LeaseReturned is called. It doesn't block, and does
// nothing while the node has a lease.
func (h *Host) LeaseEnded() {
	if !h.sessions.LeaseLost() {
		return
	}
	h.sessions.LeaseEnded()
	for _, p := range h.pools.All() {
		p.WithdrawFrozen()
	}
}

// LeaseReturned handles the news that this node has a lease again after LeaseEnded: its
// workers go on. It doesn't block.
func (h *Host) LeaseReturned() {
	for _, p := range h.pools.All() {
		p.ReturnFrozen()
	}
	h.callIDs.OwnersChanged()
}

// Room is the number of further sessions that each pool has room for.
func (h *Host) Room() map[string]uint32 {
	left := h.sessions.Room()
	if h.gate.stage.Load() != gateOpen {
		left = 0
	}
	room := map[string]uint32{}
	for _, p := range h.pools.Serving() {
		room[p.Name()] = 0
		if p.MayServe() && !p.IsFull() {
			room[p.Name()] = uint32(min(left, math.MaxUint32))
		}
	}
	return room
}
