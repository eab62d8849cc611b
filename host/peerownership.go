package host

import (
	"math"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// OwnerChanged handles the news that this node has begun to own a session, or has ceased
// to. When it has ceased to, calls that wait for their turn in the session fail with
// session_moved, and the workers that run its calls are killed. It's called in the order of
// the changes, by one goroutine, and doesn't block.
func (p *Peer) OwnerChanged(c driver.OwnerChange) {
	p.host.sessions.OwnerChanged(c)
	p.host.routes.wake()
	p.host.callIDs.OwnersChanged()
}

// Disown gives up all sessions except local ones, because the lease under which this node
// owned them is gone for good. It returns once every worker that runs a call of such a
// session, or is pinned by one, has been sent its end.
func (p *Peer) Disown() { p.host.sessions.GiveUp() }

// LeaseEnded handles the news that this node's lease ended so long ago that other nodes may
// own its sessions. Their calls fail with fenced, and those that run may have run. Frozen
// workers stay, but get no calls until LeaseReturned is called. It doesn't block, and does
// nothing while the node has a lease.
func (p *Peer) LeaseEnded() {
	if !p.host.sessions.LeaseLost() {
		return
	}
	p.host.sessions.LeaseEnded()
	for _, pl := range p.host.pools.All() {
		pl.WithdrawFrozen()
	}
}

// LeaseReturned handles the news that this node has a lease again after LeaseEnded: its
// workers go on. It doesn't block.
func (p *Peer) LeaseReturned() {
	for _, pl := range p.host.pools.All() {
		pl.ReturnFrozen()
	}
	p.host.callIDs.OwnersChanged()
}

// Room is the number of further sessions that each pool has room for.
func (p *Peer) Room() map[string]uint32 {
	left := p.host.sessions.Room()
	if p.host.life.Phase() != lifetime.Serving {
		left = 0
	}
	room := map[string]uint32{}
	for _, pl := range p.host.pools.Serving() {
		room[pl.Name()] = 0
		if pl.MayServe() && !pl.IsFull() {
			room[pl.Name()] = uint32(min(left, math.MaxUint32))
		}
	}
	return room
}

// Dislodge ends a worker that another host started, if it hasn't taken up service here, and
// returns once it's gone. It does nothing to any other worker.
func (p *Peer) Dislodge(id driver.WorkerID) { p.host.sessions.Dislodge(id) }
