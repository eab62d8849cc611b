package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// A node that has just joined may replace a voter, and an orchestrator takes the next node away as soon as this one
// is ready. So it's ready only once the live voters can spare one.

const (
	// spareVoterWait bounds that wait. It outlasts the minute after which any release's leader replaces a dead voter.
	spareVoterWait = 2 * time.Minute
	// spareVoterPoll is the time between two looks at the voters.
	spareVoterPoll = 250 * time.Millisecond
	// voterAnswerWait keeps a look below the second within which a probe is answered.
	voterAnswerWait = 500 * time.Millisecond
	// fewestToSpare is the smallest number of voters that can spare one.
	fewestToSpare = 3
)

// voterWait is how far a node's wait for the voters has come.
type voterWait struct {
	isOver    atomic.Bool
	isLacking atomic.Bool // the last look has found too few; the leader then passes the votes of dead nodes on at once
}

// CheckVoters fails with replicated.ErrNoSpareVoter until a new node has once found that the live voters can spare
// one, or its wait is over. It blocks for less than a second.
func (n *Node) CheckVoters(ctx context.Context) error {
	if n.isMember || n.voterWait.isOver.Load() {
		return nil
	}
	if !n.votersCanSpareOne(ctx) {
		return replicated.ErrNoSpareVoter
	}
	n.voterWait.isOver.Store(true)
	return nil
}

// AwaitSpareVoter looks at the voters until CheckVoters passes, or ctx ends. It begins when started is closed.
func (n *Node) AwaitSpareVoter(ctx context.Context, started <-chan struct{}) {
	for _, precondition := range []<-chan struct{}{started, n.registry().Ready()} {
		select {
		case <-precondition:
		case <-ctx.Done():
			return
		}
	}
	defer n.voterWait.isLacking.Store(false)
	giveUp := time.Now().Add(spareVoterWait)
	for n.CheckVoters(ctx) != nil && sleep.For(ctx, spareVoterPoll) {
		n.voterWait.isLacking.Store(true)
		if time.Now().After(giveUp) {
			n.cfg.Logger.Error("the live voters can't spare one, and this node is ready all the same; take no other node away until `snakepit cluster status` allows it")
			n.voterWait.isOver.Store(true)
		}
	}
}

// votersCanSpareOne is also true in a cluster that is too small for that. It asks the voters itself, since a dead
// node counts as up until its lease has ended.
func (n *Node) votersCanSpareOne(ctx context.Context) bool {
	registry := n.registry()
	var others []cluster.MemberOverview
	var live atomic.Int64
	for _, m := range registry.Overview().Members {
		switch {
		case !m.Voter:
		case m.ID == registry.ID():
			live.Add(1)
		default:
			others = append(others, m)
		}
	}
	if len(others) < fewestToSpare {
		return true
	}
	voters := int64(len(others)) + live.Load()
	ctx, cancel := context.WithTimeout(ctx, voterAnswerWait)
	defer cancel()
	var asking sync.WaitGroup
	for _, m := range others {
		if m.Status != fsm.StatusUp || replicated.HasDrain(registry.Records(), m.ID) {
			continue
		}
		asking.Go(func() {
			if _, err := registry.Dial(ctx, m.ID); err == nil {
				live.Add(1)
			}
		})
	}
	asking.Wait()
	return live.Load()-1 > voters/2
}
