package leader

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Admit makes a node a member, or registers its new start. Registration is the leader's
// command, because no other node knows whether the former start may be alive.
func (l *Leader) Admit(ctx context.Context, r *snakepitv1.JoinRequest) (*snakepitv1.JoinResponse, error) {
	if err := l.lockMembership(ctx); err != nil {
		return nil, err
	}
	defer func() { <-l.membershipLock }()
	m := fsm.MemberFromWire(r.GetNode())
	if err := l.checkJoin(m, r); err != nil {
		return nil, err
	}
	// A node judges the leader's program by the leader's row, so the leader replaces an old row of its own first.
	if own := l.Machine.Member(l.ID); m.ID != l.ID && own != nil && own.CheckProgram() != nil {
		return nil, errdefs.New(errdefs.NotLeader, "the leader hasn't registered its own start yet")
	}
	// Run may not have raised the generation yet, and a node serves sessions as soon as it's registered.
	if err := l.raiseGeneration(ctx); err != nil {
		return nil, err
	}
	if err := l.spendToken(ctx, m, r.GetToken()); err != nil {
		return nil, err
	}
	if err := l.replaceFormer(ctx, m); err != nil {
		return nil, err
	}
	if err := l.makeRoomFor(ctx, m); err != nil {
		return nil, err
	}
	l.NoteAddress(m.ID, m.Address) // Raft is about to send to it
	if err := l.addServer(ctx, m); err != nil {
		return nil, err
	}
	l.noteLeaseEnd(m.ID) // before rehome sees that its sessions have no owner
	out, err := l.Propose(ctx, fsm.RegisterNode(m, l.term))
	if err != nil {
		return nil, err
	}
	l.beginLease(out.Node)
	_, cluster := l.Machine.Level()
	return &snakepitv1.JoinResponse{Cluster: cluster, Incarnation: out.Node.Incarnation}, nil
}

// lockMembership waits for the right to change the membership.
func (l *Leader) lockMembership(ctx context.Context) error {
	select {
	case l.membershipLock <- struct{}{}:
		return nil
	case <-ctx.Done():
		return contextError(ctx)
	}
}

// tryLockMembership takes the right to change the membership if it's free, and reports whether it was.
func (l *Leader) tryLockMembership() bool {
	select {
	case l.membershipLock <- struct{}{}:
		return true
	default:
		return false
	}
}

// noteLeaseEnd remembers when the lease of a node's present incarnation ends, before the
// node gets another incarnation.
func (l *Leader) noteLeaseEnd(id string) {
	now := l.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if old := l.leases[id]; old != nil && old.expires > now {
		l.formerLeases[driver.Owner{Node: id, Incarnation: old.incarnation}] = old.expires
	}
	for owner, end := range l.formerLeases {
		if end <= now-time.Hour {
			delete(l.formerLeases, owner)
		}
	}
}

// beginLease begins the first lease of a new incarnation.
func (l *Leader) beginLease(m *fsm.Member) {
	l.noteLeaseEnd(m.ID) // it may have been renewed since
	now := l.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leases[m.ID] = l.assumeLease(m, now)
	signal(l.wake)
}

// checkJoin refuses a node that belongs to another cluster, was removed, has no valid
// token, doesn't know the rules, or takes the id of a node that may be alive.
func (l *Leader) checkJoin(m fsm.Member, r *snakepitv1.JoinRequest) error {
	level, cluster := l.Machine.Level()
	row := l.Machine.Member(m.ID)
	switch {
	case names.CheckID("node", m.ID) != nil || m.Address == "" || len(m.Address) > names.MaxID || len(m.API) > names.MaxID || len(m.Name) > names.MaxID:
		return errdefs.New(errdefs.InvalidArguments, "a node needs an id and an address, and none of its names may have more than %d bytes", names.MaxID)
	case m.RehomeAfter < 0 || m.RehomeAfter > fsm.MaxRehomeAfter:
		return errdefs.New(errdefs.InvalidArguments, "the sessions of node %q are to wait %s for it, which isn't 0 to %s", names.Cut(m.ID), m.RehomeAfter, fsm.MaxRehomeAfter)
	case m.LeaseLength < 0 || m.LeaseLength > fsm.MaxLeaseLength:
		return errdefs.New(errdefs.InvalidArguments, "node %q asks for leases of %s, which isn't 0 to %s", names.Cut(m.ID), m.LeaseLength, fsm.MaxLeaseLength)
	case r.GetCluster() != "" && r.GetCluster() != cluster:
		e := errdefs.New(errdefs.WrongCluster, "node %q belongs to cluster %s, and this is %s", names.Cut(m.ID), names.Cut(r.GetCluster()), cluster)
		e.Hint = "move its directory away, and let it join as a new one"
		return e
	case row != nil && row.Status == fsm.StatusLeft:
		return fsm.NodeRemoved(m.ID)
	case !l.needsNoToken(m, r.GetToken()) && !l.Machine.TokenAdmits(sha256.Sum256([]byte(r.GetToken())), m.ID):
		e := errdefs.New(errdefs.PermissionDenied, "node %q shows no token that lets it join: it has none, or one that isn't known here, has been used, or is too old", names.Cut(m.ID))
		e.Hint = "`snakepit cluster token` on a member makes one, for --join-token; each lasts a day"
		return e
	}
	if err := m.CheckProgram(); err != nil {
		return err
	}
	if m.MaxVersion < level || m.MinVersion > level {
		return fsm.WrongLevel(m.ID, m.MinVersion, m.MaxVersion, level)
	}
	return l.checkReplacement(row, m, r.GetSucceeds())
}

// needsNoToken reports whether a node is known already, or shows the configured token,
// which any number of nodes may use.
func (l *Leader) needsNoToken(m fsm.Member, secret string) bool {
	return m.ID == l.ID || l.Machine.Member(m.ID) != nil || subtle.ConstantTimeCompare([]byte(secret), []byte(l.Token)) == 1
}

// spendToken uses a recorded token for a node that needs one.
func (l *Leader) spendToken(ctx context.Context, m fsm.Member, secret string) error {
	if l.needsNoToken(m, secret) {
		return nil
	}
	_, err := l.Propose(ctx, fsm.SpendToken(sha256.Sum256([]byte(secret)), m.ID))
	return err
}

// checkReplacement refuses a second node with one id while the first may be alive. Two starts are
// known to be gone. The first is the leader's own former start, whose directory lock this process
// holds. The second is the start whose nonce is in gone, since the joining node has seen that its
// process has ended. No other node gets a session of the former start before that start's lease has
// ended: see leaseOver.
func (l *Leader) checkReplacement(row *fsm.Member, m fsm.Member, gone string) error {
	if row == nil || !row.Serves() || m.ID == l.ID {
		return nil
	}
	if gone != "" && gone == row.Nonce {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.leases[m.ID]
	if w == nil || w.incarnation != row.Incarnation {
		return nil
	}
	if row.Nonce == m.Nonce && !w.revoked {
		return nil
	}
	if row.Status == fsm.StatusPausing && l.Now() >= w.expires {
		return nil // the former start announced a pause, and its lease has ended
	}
	e := errdefs.New(errdefs.Exists, "another node %q may be alive at %s", names.Cut(m.ID), row.Address)
	e.Hint = "two hosts must not have copies of one directory; one that has just ended is waited for"
	return e
}

// addServer adds a node to Raft's configuration, without a vote. Raft waits for no member
// without a vote, so such a member does no harm if it's unreachable. An unreachable second voter
// would end the cluster for good.
//
// A member that has moved keeps its old address in that configuration, which is only the
// last resort for finding it. The reason is that Raft 1.8.0 has a data race between changing a
// follower's address and sending to it. The leader's own address is mended, since nothing is sent
// there.
func (l *Leader) addServer(ctx context.Context, m fsm.Member) error {
	id, address := raft.ServerID(m.ID), raft.ServerAddress(m.Address)
	var known, former *raft.Server
	for _, s := range l.Servers() {
		switch {
		case s.ID == id:
			known = &s
		case l.Address(string(s.ID)) == m.Address && !l.mayTakeAddress(m.ID, string(s.ID)):
			e := errdefs.New(errdefs.Exists, "node %q is the one at %s", s.ID, names.Cut(m.Address))
			e.Hint = "when it's gone for good, remove it first"
			return e
		case s.Address == address:
			former = &s
		}
	}
	if known != nil && (known.Address == address || m.ID != l.ID) {
		return nil
	}
	if m.ID != l.ID {
		if err := l.endSoleMembership(ctx); err != nil {
			return err
		}
	}
	if former != nil { // Raft refuses two servers with the same address
		now := raft.ServerAddress(l.Address(string(former.ID)))
		if slices.ContainsFunc(l.Servers(), func(s raft.Server) bool { return s.Address == now }) {
			now = raft.ServerAddress(former.ID) // nodes have swapped their addresses; the registry has the true one
		}
		if err := l.setServer(ctx, former.ID, now, former.Suffrage == raft.Voter); err != nil {
			return err
		}
	}
	return l.setServer(ctx, id, address, known != nil && known.Suffrage == raft.Voter)
}

// mayTakeAddress reports whether a member may start at the last address of another member, which is down.
// In a cluster that forms by itself, no operator chooses the addresses.
func (l *Leader) mayTakeAddress(id, from string) bool {
	other := l.Machine.Member(from)
	return l.Expect > 0 && l.Machine.Member(id) != nil && other != nil && other.Status == fsm.StatusDown
}

// setServer makes Raft have a member at an address.
func (l *Leader) setServer(ctx context.Context, id raft.ServerID, address raft.ServerAddress, votes bool) error {
	r := l.Raft
	if votes {
		return l.Await(ctx, func() error { return r.AddVoter(id, address, 0, changeTimeout).Error() })
	}
	return l.Await(ctx, func() error { return r.AddNonvoter(id, address, 0, changeTimeout).Error() })
}

// endSoleMembership prepares a sole member for the joining of a second member. The sole member's
// lease gets an end, and the node records that other nodes count on its log.
func (l *Leader) endSoleMembership(ctx context.Context) error {
	l.mu.Lock()
	was := l.sole
	l.sole = false
	l.mu.Unlock()
	if !was {
		return nil
	}
	if err := l.SecondJoins(); err != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.sole = true // the next node that joins tries again
		return err
	}
	return ctx.Err()
}

// replaceFormer removes a node that is down and whose host has come back without its disk:
// the newcomer has its name and address, and another id.
func (l *Leader) replaceFormer(ctx context.Context, m fsm.Member) error {
	if l.Machine.Member(m.ID) != nil {
		return nil
	}
	for _, row := range l.Machine.Members() {
		if row.Status == fsm.StatusDown && row.Name == m.Name && row.Address == m.Address && row.ID != l.ID {
			l.Log.Warn("a node came back without its disk, and takes its former self's place", "name", m.Name, "former", row.ID, "now", m.ID)
			if err := l.removeMember(ctx, row.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// Remove ends a node's membership, once its lease has ended.
func (l *Leader) Remove(ctx context.Context, id string) error {
	if err := l.lockMembership(ctx); err != nil {
		return err
	}
	defer func() { <-l.membershipLock }()
	return l.removeMember(ctx, id)
}

// removeMember is Remove for a caller that holds the membershipLock.
func (l *Leader) removeMember(ctx context.Context, id string) error {
	row := l.Machine.Member(id)
	switch {
	case row == nil:
		return fsm.UnknownNode(id)
	case id == l.ID:
		e := errdefs.New(errdefs.Conflict, "the leader can't remove itself")
		e.Hint = "`snakepit cluster leave` on it; or let another lead first, by `snakepit cluster transfer NODE`"
		return e
	}
	if err := l.awaitRemovable(ctx, id); err != nil {
		return err
	}
	if err := l.awaitLeaseEnd(ctx, id, row.Incarnation); err != nil {
		return err
	}
	if err := l.Await(ctx, func() error { return l.Raft.RemoveServer(raft.ServerID(id), 0, changeTimeout).Error() }); err != nil {
		return asNotLeader(err)
	}
	if sessions := l.lastCopiesOn(id); sessions > 0 {
		l.Log.Error("a removed node had the memory of sessions, which no other node that is up has", "node", row.Name, "id", id, "sessions", sessions)
	}
	if l.Expect >= minReadyVoters && row.Status == fsm.StatusDown {
		l.replacementDue = l.Now() + replacementLeases*l.Lease
	}
	out, err := l.Propose(ctx, fsm.SetNodeStatus(id, row.Incarnation, fsm.StatusLeft, l.term))
	l.noteRemaining()
	if out.Err != nil && out.Err.Reason == errdefs.NodeRemoved {
		return nil
	}
	return err
}

// awaitRemovable refuses a removal that leaves too few voters alive. A new leader hasn't
// heard from all nodes yet: it waits for a lease and its grace before it refuses.
func (l *Leader) awaitRemovable(ctx context.Context, id string) error {
	for {
		err := checkRemoval(l.memberStates(), id)
		if err == nil || l.Now() >= LeaseExpiry(l.began, l.Lease) {
			return err
		}
		select {
		case <-time.After(checkEvery):
		case <-ctx.Done():
			return err
		}
	}
}

// awaitLeaseEnd refuses a node further leases, and waits until its last one has ended.
func (l *Leader) awaitLeaseEnd(ctx context.Context, id string, incarnation uint64) error {
	for {
		l.mu.Lock()
		w, wait := l.leases[id], time.Duration(0)
		if w != nil && w.incarnation == incarnation {
			w.revoked = true
			wait = w.expires - l.Now()
		}
		l.mu.Unlock()
		if wait <= 0 {
			return nil
		}
		select {
		case <-time.After(min(wait, checkEvery)):
		case <-ctx.Done():
			return contextError(ctx)
		}
	}
}

// noteRemaining notes whether the leader is the only member again.
func (l *Leader) noteRemaining() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sole = len(l.Servers()) == 1
	if l.sole {
		l.SoleAgain()
	}
	signal(l.wake)
}
