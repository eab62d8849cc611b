package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Lease is the node's right to own sessions, as it is now. A host that isn't one of several nodes has
// a lease that never ends.
func (n *Node) Lease() Lease {
	if n.membership == nil {
		return Lease{Deadline: Forever}
	}
	n.membership.mu.Lock()
	defer n.membership.mu.Unlock()
	return n.membership.lease
}

// registration is the present start as the registry has it, or had it last, and its lease.
// It's read with each call.
type registration struct {
	self  driver.Owner
	lease Lease
}

// renewLeases keeps the lease of a start that is registered, until ctx ends.
func (m *membership) renewLeases(ctx context.Context) {
	select {
	case <-m.registered:
	case <-ctx.Done():
	}
	for ctx.Err() == nil {
		_, changed := m.observer.leader()
		wait := m.n.timing.scale(renewEvery)
		if err := m.renewOnce(ctx); err != nil {
			if errdefs.ReasonOf(err) == errdefs.NodeRemoved {
				m.dropLease()
				m.n.fail(err)
				return
			}
			m.n.log.Debug("the lease wasn't renewed", "error", err)
			wait = retryEvery
		}
		m.waitForLeader(ctx, wait, changed)
	}
}

// renewOnce renews the lease. If the leader has declared this node down, the start is registered anew.
// The node then keeps only its local sessions.
func (m *membership) renewOnce(ctx context.Context) error {
	incarnation := m.incarnation()
	if incarnation == 0 {
		_, err := m.tryRegister(ctx)
		return err
	}
	if m.n.disk.watchdog.hangs() && m.n.Lease().Deadline != Forever {
		return errDiskHangs // this node applies nothing: its sessions should go to other nodes
	}
	ctx, cancel := context.WithTimeout(ctx, m.n.timing.scale(askWait))
	defer cancel()
	sent := m.clock.Now()
	granted, err := m.requestRenewal(ctx, incarnation)
	if errdefs.ReasonOf(err) == errdefs.Fenced {
		m.dropLease()
		return err
	}
	if err == nil {
		m.noteLeaderAt(granted.GetApplied())
		m.fullStores.Store(new(granted.GetFullStores()))
		m.extendLease(incarnation, sent, granted)
	}
	return err
}

// requestRenewal asks the leader for an extension. Pools and room travel with renewals, not
// in the log: they change with each session.
func (m *membership) requestRenewal(ctx context.Context, incarnation uint64) (*snakepitv1.RenewResponse, error) {
	request := &snakepitv1.RenewRequest{
		Id: m.n.ID(), Incarnation: incarnation, Nonce: m.nonce, Applied: m.n.machine.Index(), Pools: m.poolRoom(),
		Draining: m.draining.Load() || replicated.HasDrain(m.n.machine.Records(), m.n.ID()),
		SlowDisk: m.n.disk.watchdog.unfit(), Length: durationpb.New(m.wantedLease()),
		DiskWrite: durationpb.New(m.n.disk.watchdog.times.typical()), StoreFull: m.n.HasFullStore(m.n.ID()),
		AwaitsVoters: m.n.cfg.AwaitsVoters != nil && m.n.cfg.AwaitsVoters(),
	}
	if after := m.n.cfg.RehomeAfter; after != 0 {
		request.RehomeAfter = durationpb.New(after)
	}
	return m.renewAt(ctx, m.renewalTarget(), request)
}

// renewAt asks the node id for a renewal. An empty id stands for the leader, which may be this node.
func (m *membership) renewAt(ctx context.Context, id string, request *snakepitv1.RenewRequest) (response *snakepitv1.RenewResponse, err error) {
	if l := m.leading.Load(); l != nil && id == "" {
		return l.Renew(ctx, request)
	}
	ask := func(ctx context.Context, c snakepitv1.NodeClient) error {
		response, err = c.Renew(ctx, request)
		return err
	}
	if id == "" {
		err = m.askLeader(ctx, ask)
	} else {
		err = m.askNode(ctx, id, ask)
	}
	return response, err
}

// poolRoom says for how many more sessions the pools have room.
func (m *membership) poolRoom() []*snakepitv1.PoolRoom {
	if m.n.cfg.Pools == nil {
		return nil
	}
	pools := m.n.cfg.Pools()
	all := make([]*snakepitv1.PoolRoom, 0, len(pools))
	for _, name := range slices.Sorted(maps.Keys(pools)) {
		all = append(all, &snakepitv1.PoolRoom{Name: name, Room: pools[name]})
	}
	return all
}

func (m *membership) incarnation() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lease.Incarnation
}

// extendLease begins or extends the lease. It never shortens the lease. granted is nil for a
// registration. After a registration, the lease has the
// length of this node's timing.
func (m *membership) extendLease(incarnation uint64, sent time.Duration, granted *snakepitv1.RenewResponse) {
	m.mu.Lock()
	defer m.mu.Unlock()
	length := cmp.Or(granted.GetLength().AsDuration(), m.n.timing.scale(leaseTTL))
	endless := granted.GetAlone() && !m.limited
	next := leaseFrom(incarnation, sent, length, endless)
	shortens := next.Incarnation == m.lease.Incarnation && next.Deadline < m.lease.Deadline && m.lease.Deadline != Forever
	if next.Incarnation < m.lease.Incarnation || shortens {
		return
	}
	m.setLease(next)
}

// dropLease ends the lease, and returns what it was.
func (m *membership) dropLease() Lease {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.lease
	m.setLease(Lease{})
	return last
}

// limitLease gives an end to a lease that has none.
func (m *membership) limitLease() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.limited = true
	if m.lease.Deadline == Forever {
		m.setLease(Lease{Incarnation: m.lease.Incarnation, Deadline: m.clock.Now() + m.n.timing.scale(leaseTTL)})
	}
}

// unlimitLease lets the next renewal give a lease without an end.
func (m *membership) unlimitLease() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.limited = false
}

// setLease changes the lease and tells the host. It's called under the lock, so that the
// host is told in order.
func (m *membership) setLease(next Lease) {
	if m.lease == next {
		return
	}
	if was := m.registration.Load(); next.Incarnation != 0 || was != nil {
		self := driver.Owner{Node: m.n.ID(), Incarnation: next.Incarnation}
		if next.Incarnation == 0 {
			self = was.self
		}
		m.registration.Store(&registration{self, next})
	}
	m.lease = next
	if m.n.cfg.OnLease != nil {
		m.n.cfg.OnLease(next)
	}
}

// Renewals says how long ago each node's lease was renewed, as the leader has it. The result is nil if
// this node doesn't lead. Nodes that haven't renewed in this leader's term, or may not renew any more,
// are left out.
func (n *Node) Renewals() map[string]time.Duration {
	if n.membership == nil {
		return nil
	}
	l := n.membership.leading.Load()
	if l == nil {
		return nil
	}
	return l.Renewals()
}

// LeaseLeft is how long this node's lease lasts unless it's renewed: zero without a lease, [Forever]
// for a sole node.
func (n *Node) LeaseLeft() time.Duration {
	l := n.Lease()
	if l.Deadline == Forever {
		return Forever
	}
	return max(l.Deadline-n.cfg.Clock.Now(), 0)
}
