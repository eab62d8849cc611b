package leader

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// nodeLease is the lease of a node, as the leader that grants it sees it, and what the node
// said with its last renewal.
type nodeLease struct {
	incarnation  uint64
	expires      time.Duration
	revoked      bool // gets no more leases under this incarnation
	released     bool // the node gave it back, since it ends in order
	pools        map[string]uint32
	applied      uint64
	draining     bool
	rehomeAfter  time.Duration
	renewed      bool // the node has renewed the lease in this term
	slowDisk     bool
	storeFull    bool
	awaitsVoters bool
	diskWrite    time.Duration // how long its writes typically take; zero: unknown

	firstHeard time.Duration // when its first renewal of this term was received
	heard      time.Duration // when its last renewal was received
	wanted     time.Duration // the length that it asked for then
	granted    time.Duration // the length that it got
	limit      time.Duration // the longest length that it may get, which is never more than the registry has
}

// renewedBy reports whether a node's present incarnation has renewed the lease in this term, and
// may do so again. It's false for a nil lease.
func (w *nodeLease) renewedBy(row *fsm.Member) bool {
	return w != nil && w.renewed && !w.revoked && w.incarnation == row.Incarnation
}

// Renew grants a lease, or takes it back. A majority is asked after the renewal came
// whether this node still leads.
func (l *Leader) Renew(ctx context.Context, r *snakepitv1.RenewRequest) (*snakepitv1.RenewResponse, error) {
	received := l.Now()
	if err := l.Verify(ctx); err != nil {
		return nil, asNotLeader(err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	w, err := l.holder(r)
	if err != nil {
		return nil, err
	}
	if r.GetRelease() {
		w.revoked, w.released = true, true
		w.expires = min(w.expires, received)
		signal(l.wake)
		return &snakepitv1.RenewResponse{}, nil
	}
	w.grant(received, cmp.Or(max(r.GetLength().AsDuration(), 0), l.Lease))
	w.applied = r.GetApplied()
	w.draining = r.GetDraining()
	w.slowDisk = r.GetSlowDisk()
	w.diskWrite = r.GetDiskWrite().AsDuration()
	w.storeFull = r.GetStoreFull()
	w.awaitsVoters = r.GetAwaitsVoters()
	if !w.renewed {
		w.firstHeard = received
	}
	w.renewed = true
	w.rehomeAfter = min(max(0, r.GetRehomeAfter().AsDuration()), fsm.MaxRehomeAfter)
	w.pools = map[string]uint32{}
	for _, p := range r.GetPools() {
		w.pools[p.GetName()] = p.GetRoom()
	}
	return &snakepitv1.RenewResponse{Alone: l.sole && r.GetId() == l.ID, Length: durationpb.New(w.granted), FullStores: l.fullStores()}, nil
}

// holder finds the lease that a node asks for, and refuses a node that may have none.
func (l *Leader) holder(r *snakepitv1.RenewRequest) (*nodeLease, error) {
	row := l.Machine.Member(r.GetId())
	w := l.leases[r.GetId()]
	switch {
	case l.Current.Load() != l:
		return nil, errdefs.New(errdefs.NotLeader, "this node leads another term")
	case row != nil && row.Status == fsm.StatusLeft:
		return nil, fsm.NodeRemoved(row.ID)
	case row == nil, w == nil, w.revoked, !row.Serves(), row.Nonce != r.GetNonce(),
		row.Incarnation != r.GetIncarnation(), w.incarnation != r.GetIncarnation():
		return nil, errdefs.New(errdefs.Fenced, "node %q has no lease under incarnation %d any more", r.GetId(), r.GetIncarnation())
	}
	if err := row.CheckProgram(); err != nil {
		return nil, err
	}
	return w, nil
}

// updateStatuses records which nodes are down or draining, and how long their sessions wait
// for them. A command that is refused is made again at the next check.
func (l *Leader) updateStatuses(ctx context.Context) {
	for _, change := range append(l.expireLeases(), l.statusChanges()...) {
		if out, err := l.Propose(ctx, change); err != nil && out.Err == nil {
			return
		}
	}
}

// statusChanges gives the commands for what nodes have said of themselves with their
// renewals: that they drain or don't any more, and how long their sessions wait. A node
// that said that it pauses, and hasn't ended within that time, goes on as before.
func (l *Leader) statusChanges() []*snakepitv1.RegistryCommand {
	now := l.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []*snakepitv1.RegistryCommand
	for _, row := range l.Machine.Members() {
		w := l.leases[row.ID]
		if !w.renewedBy(row) || !row.Serves() || l.pausing(row, now) {
			continue
		}
		to := fsm.StatusUp
		if w.draining {
			to = fsm.StatusDraining
		}
		switch {
		case row.Status != to:
			all = append(all, fsm.SetNodeStatus(row.ID, row.Incarnation, to, l.term))
		case row.RehomeAfter != w.rehomeAfter:
			all = append(all, fsm.SetRehomeAfter(driver.Owner{Node: row.ID, Incarnation: row.Incarnation}, w.rehomeAfter, l.term))
		}
	}
	return all
}

// expireLeases gives the commands that declare each node down whose lease has ended.
// A node that ends in order may not have had the time to say that it drains. It's recorded
// as draining first, so that all nodes can tell its end from a loss.
// If this check comes late, the leader itself was stopped, and renewals may wait unread. So
// it adds that time to every lease.
func (l *Leader) expireLeases() []*snakepitv1.RegistryCommand {
	now := l.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if gap := now - l.lastCheck; gap > pausedAfter {
		for _, w := range l.leases {
			w.expires += gap
			w.heard += gap
		}
	}
	l.lastCheck = now
	var down []*snakepitv1.RegistryCommand
	for _, row := range l.Machine.Members() {
		if !row.Serves() || row.ID == l.ID {
			continue
		}
		w := l.leases[row.ID]
		if w == nil || w.incarnation != row.Incarnation { // a registration whose outcome was unknown
			l.leases[row.ID] = l.assumeLease(row, now)
			continue
		}
		if now >= w.expires && !l.pausing(row, now) {
			w.revoked = true
			if w.released && row.Status == fsm.StatusUp {
				down = append(down, fsm.SetNodeStatus(row.ID, w.incarnation, fsm.StatusDraining, l.term))
			}
			down = append(down, fsm.SetNodeStatus(row.ID, w.incarnation, fsm.StatusDown, l.term))
		}
	}
	return down
}

// Renewals says how long ago each node's lease was renewed. Nodes that haven't renewed in
// this term, or may not any more, are left out.
func (l *Leader) Renewals() map[string]time.Duration {
	now := l.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[string]time.Duration{}
	for id, w := range l.leases {
		if w.renewed && !w.revoked {
			all[id] = max(now-w.heard, 0)
		}
	}
	return all
}
