package host

import (
	"math"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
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

// Disown gives up all sessions except local ones, because the lease under which this node
// owned them is gone for good. It returns once every worker that runs a call of such a
// session, or is pinned by one, has been sent its end.
func (h *Host) Disown() { h.sessions.GiveUp() }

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
	if h.life.Phase() != lifetime.Serving {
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

// Dislodge ends a worker that another host started, if it hasn't taken up service here, and
// returns once it's gone. It does nothing to any other worker.
func (h *Host) Dislodge(id driver.WorkerID) { h.sessions.Dislodge(id) }
