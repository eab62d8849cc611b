package leader

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// memberState is a member as the leader sees it when it chooses the voters.
type memberState struct {
	id       string
	voter    bool
	leader   bool
	ready    bool // alive, and has what the leader has
	lost     bool // another member may vote in its place: it's down for long, or a new node waits for that
	isSilent bool // it hasn't renewed its lease since the latest first renewal of this term, which may be its replacement's
	slow     bool // its disk is slow, so it shouldn't lead
	zone     string
	drained  bool // an operator is about to switch it off
	stopping bool // it takes no new sessions, and may end soon
}

// voteChange gives a member a vote, or takes it.
type voteChange struct {
	id      string
	promote bool
}

// wantedVoters is how many of so many members vote. The number is odd, because one voter more would
// need a larger majority, and survive the loss of no more voters.
func wantedVoters(members int) int {
	switch {
	case members < 3:
		return 1
	case members < 5:
		return 3
	}
	return 5
}

// voterRange is how many members should vote. Only live members make the number grow beyond three, and
// only members that leave make it shrink.
func voterRange(seats []memberState) (least, most int) {
	live := 0
	for _, s := range seats {
		if (s.ready || s.leader) && !s.stopping && !s.isSilent {
			live++
		}
	}
	most = wantedVoters(len(seats))
	return max(wantedVoters(live), min(most, minReadyVoters)), most
}

// planVotes says what brings the cluster nearer to the right number of voters: changes to
// be made in this order, the second only if the first succeeds. It never gives a vote to a
// member that isn't ready, and never leaves two voters as they are.
func planVotes(seats []memberState) []voteChange {
	voters, spare := votersAndSpares(seats)
	least, most := voterRange(seats)
	switch n := len(voters); {
	case n > most, n == 2 && len(spare) == 0:
		return demotion(voters)
	case n%2 == 0 && n > least && slices.ContainsFunc(voters, func(s memberState) bool { return s.lost }):
		return demotion(voters)
	case n%2 == 1 && n >= least:
		return replacement(voters, spare)
	case n%2 == 0 && len(spare) > 0:
		return promotions(spare[:1])
	case n%2 == 1 && len(spare) > 1:
		return promotions(spare[:2])
	}
	return nil
}

// votersAndSpares gives the members that vote, and the ready members that don't, the best next voter first.
func votersAndSpares(seats []memberState) (voters, spare []memberState) {
	for _, s := range seats {
		switch {
		case s.voter:
			voters = append(voters, s)
		case s.ready:
			spare = append(spare, s)
		}
	}
	slices.SortStableFunc(spare, func(a, b memberState) int { return cmp.Compare(risk(a, voters), risk(b, voters)) })
	return voters, spare
}

func promotions(who []memberState) []voteChange {
	var all []voteChange
	for _, s := range who {
		all = append(all, voteChange{s.id, true})
	}
	return all
}

// demotion takes the vote from a member, preferably from a voter that isn't ready, and never
// from the leader.
func demotion(voters []memberState) []voteChange {
	var chosen string
	for _, s := range voters {
		if s.lost && !s.leader {
			return []voteChange{{s.id, false}}
		}
		preferred := chosen == "" || !s.ready
		if !s.leader && preferred {
			chosen = s.id
		}
	}
	if chosen == "" {
		return nil
	}
	return []voteChange{{chosen, false}}
}

// replacement gives the vote of a lost member to another, or else spreads the votes.
func replacement(voters, spare []memberState) []voteChange {
	if len(spare) == 0 {
		return nil
	}
	for _, s := range voters {
		if s.lost && !s.leader {
			return []voteChange{{spare[0].id, true}, {s.id, false}}
		}
	}
	return spread(voters, spare)
}

// checkRemoval refuses the removal of a member if the remaining voters that are alive were
// no majority.
func checkRemoval(seats []memberState, id string) error {
	voters, alive := 0, 0
	for _, s := range seats {
		if !s.voter || s.id == id {
			continue
		}
		voters++
		if s.ready || s.leader {
			alive++
		}
	}
	if alive > voters/2 {
		return nil
	}
	e := errdefs.New(errdefs.Conflict, "without node %q, %d of %d voters would be alive", id, alive, voters)
	e.Hint = "bring another one back first"
	return e
}

// memberStates lists the members as they are now.
func (l *Leader) memberStates() []memberState {
	now := l.Now()
	index := l.Machine.Index()
	l.mu.Lock()
	defer l.mu.Unlock()
	newest, isAwaited := l.newcomers()
	var all []memberState
	for _, s := range l.Servers() {
		row := l.Machine.Member(string(s.ID))
		w := l.leases[string(s.ID)]
		alive := row != nil && row.Serves() && w != nil && !w.revoked && w.renewed && now < w.heard+w.granted
		// A new node renews its lease even if the leader can't dial it, as before its name resolves.
		reached := s.Suffrage == raft.Voter || (w != nil && w.applied > 0)
		leaseLongOver := w == nil || now-w.expires > replaceAfter
		isDown := row != nil && row.Status == fsm.StatusDown
		all = append(all, memberState{
			id: string(s.ID), voter: s.Suffrage == raft.Voter, leader: string(s.ID) == l.ID,
			ready:    alive && reached && w.applied+maxLag >= index,
			lost:     (isDown && isAwaited) || (!alive && now-l.began > replaceAfter && leaseLongOver),
			isSilent: w != nil && w.heard < newest,
			slow:     w != nil && w.slowDisk,
			stopping: w != nil && w.draining,
			zone:     replicated.ZoneOf(l.Machine.Records(), string(s.ID)),
			drained:  replicated.HasDrain(l.Machine.Records(), string(s.ID)),
		})
	}
	return all
}

// newcomers says when the newest member's first renewal came, and whether a member waits for a spare voter. l.mu is held.
func (l *Leader) newcomers() (newest time.Duration, awaitVoters bool) {
	for _, w := range l.leases {
		newest = max(newest, w.firstHeard)
		awaitVoters = awaitVoters || (w.awaitsVoters && !w.revoked)
	}
	return newest, awaitVoters
}

// adjustVoters makes the changes of planVotes, unless the membership is being changed
// already.
func (l *Leader) adjustVoters(ctx context.Context) {
	if !l.tryLockMembership() {
		return
	}
	defer func() { <-l.membershipLock }()
	states := l.memberStates()
	if voters, spare := votersAndSpares(states); len(voters) == 2 && len(spare) == 0 && l.Now() < l.replacementDue {
		return // a sole voter would acknowledge writes that no other disk has
	}
	changes := planVotes(states)
	for i, c := range changes {
		err := l.changeVote(ctx, c)
		if err == nil {
			continue
		}
		l.Log.Warn("who votes can't be changed", "node", c.id, "error", err)
		if i == 1 && changes[0].promote && ctx.Err() == nil {
			_ = l.changeVote(ctx, voteChange{changes[0].id, false}) // if it fails, the next check does it
		}
		return
	}
}

func (l *Leader) changeVote(ctx context.Context, c voteChange) error {
	r := l.Raft
	id := raft.ServerID(c.id)
	if !c.promote {
		return l.Await(ctx, func() error { return r.DemoteVoter(id, 0, changeTimeout).Error() })
	}
	for _, s := range l.Servers() {
		if s.ID == id { // its address stays as it is: see addServer
			return l.Await(ctx, func() error { return r.AddVoter(id, s.Address, 0, changeTimeout).Error() })
		}
	}
	return fsm.UnknownNode(c.id)
}

// EnsureOtherVoter gives another node a vote if this node is the only voter, so that the other node
// can lead. It waits until a node is ready to vote. Unless it fails, it keeps the membershipLock,
// because this leader's term is about to end.
func (l *Leader) EnsureOtherVoter(ctx context.Context) error {
	for {
		if err := l.lockMembership(ctx); err != nil {
			return err
		}
		voters, spare := votersAndSpares(l.memberStates())
		if len(voters) > 1 || l.Current.Load() != l { // another voter exists, or the term is over
			return nil
		}
		if len(spare) > 0 {
			err := l.changeVote(ctx, voteChange{spare[0].id, true})
			if err != nil {
				<-l.membershipLock
			}
			return err
		}
		<-l.membershipLock // a node that comes back needs the lock
		select {
		case <-time.After(checkEvery):
		case <-ctx.Done():
			return contextError(ctx)
		}
	}
}
