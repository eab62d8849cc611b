package leader

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// checkEvery is the time between two checks of the leases.
	checkEvery = 50 * time.Millisecond
	// pausedAfter is how late a check may be. A later check means that the leader's own process was
	// stopped.
	pausedAfter = 300 * time.Millisecond
	// replaceAfter is how long a voter must be down before another member votes in its place.
	replaceAfter = time.Minute
	// replacementLeases is for how many leases two voters wait for the replacement of a removed third.
	replacementLeases = 10
	// changeTimeout is how long Raft may take to accept a change of its configuration.
	changeTimeout = 2 * time.Second
	// maxLag is how many entries of commands a member may be behind and still count as
	// caught up: about as many as are written between two of its renewals.
	maxLag = 1024
)

// Leader is a node's leadership of one term.
type Leader struct {
	Config

	term           uint64
	began          time.Duration // when this node could act as the leader
	membershipLock chan struct{} // has capacity 1; whoever has sent to it may change the membership
	wake           chan struct{} // has capacity 1; a send makes Run check at once

	replacementDue time.Duration // until when two voters wait for a third; membershipLock guards it

	// Only Run uses what follows.
	orphanedSince map[driver.Owner]time.Duration // when it first saw orphans of each owner
	downSince     map[driver.Owner]time.Duration // when it first saw each node down
	spared        map[driver.Owner]bool          // the overdue nodes that stay for their checkpoints, as it has logged

	mu           sync.Mutex // guards all below
	sole         bool       // no other node is a member
	leases       map[string]*nodeLease
	formerLeases map[driver.Owner]time.Duration // when the lease ends of an incarnation that has a successor
	lastCheck    time.Duration                  // when expireLeases last ran
	paused       map[string]pausedNode
}

// Config is what a leader needs of its node. All fields are needed, but for Token, RemoveAfter and Expect.
type Config struct {
	ID      string
	Token   string // lets any node join; if it's empty, a new node needs no token
	Log     hclog.Logger
	Machine *fsm.Machine
	Raft    *raft.Raft
	Lease   time.Duration // how long the lease of a node lasts that has no length of its own

	RemoveAfter time.Duration // how long a node is down before it's removed; zero means never
	Expect      int           // how many members the cluster is meant to have; zero means unknown

	NodesChanged <-chan struct{}         // receives after a node or its offers have changed
	Current      *atomic.Pointer[Leader] // the leader that may act, or nil

	Now     func() time.Duration // reads the clock that stamps leases
	Servers func() []raft.Server // Raft's present configuration
	// Await waits for an answer of Raft's, or until ctx ends.
	Await func(ctx context.Context, ask func() error) error
	// Verify fails unless this node leads at some moment after the call.
	Verify func(ctx context.Context) error
	// Propose has a command run. The refusal of a command is an error, and in its outcome.
	Propose func(ctx context.Context, c *snakepitv1.RegistryCommand) (fsm.Outcome, error)
	// RaiseLevel raises the level of rules to the highest that all nodes know.
	RaiseLevel  func(ctx context.Context, term uint64) error
	Generation  func() uint64          // returns the generation of epochs on this node's disk
	Address     func(id string) string // returns a node's address, or "" if it's unknown
	NoteAddress func(id, address string)
	SecondJoins func() error // called before a second member joins a sole member
	SoleAgain   func()       // called when no other member is left
	// TokenAge is how old the token is that was added at an epoch.
	TokenAge func(added uint64) time.Duration
}

// New makes the leader of a term that has just begun. It does nothing before Run.
func New(cfg Config) *Leader {
	return &Leader{
		Config: cfg, membershipLock: make(chan struct{}, 1), wake: make(chan struct{}, 1),
		leases: map[string]*nodeLease{}, formerLeases: map[driver.Owner]time.Duration{}, paused: map[string]pausedNode{},
	}
}

// Run blocks until ctx ends, or returns at once when this node doesn't lead any more.
// [Config.Current] has this leader from when it may act until Run returns.
func (l *Leader) Run(ctx context.Context) {
	if !l.takeOver(ctx) {
		return
	}
	defer l.Current.CompareAndSwap(l, nil)
	if err := l.raiseRules(ctx); err != nil {
		l.Log.Warn("the rules aren't agreed upon yet", "error", err)
	}
	ticker := time.NewTicker(checkEvery)
	defer ticker.Stop()
	next := time.Duration(0) // when some sessions may need another owner
	for n := 0; ; n++ {
		select {
		case <-ticker.C:
		case <-l.wake:
		case <-l.NodesChanged:
			next = 0
			if err := l.RaiseLevel(ctx, l.term); err != nil { // the last node may know newer rules now
				l.Log.Debug("the rules stay as they are", "error", err)
			}
		case <-ctx.Done():
			return
		}
		l.updateStatuses(ctx)
		l.recordLeaseLengths(ctx)
		if l.Now() >= next {
			next = l.rehome(ctx)
		}
		if n%4 == 0 {
			l.adjustVoters(ctx)
			l.removeDead(ctx)
			l.dropTokens(ctx)
		}
	}
}

// takeOver waits until this node has applied all that was acknowledged before its term.
// Then it gives every node a full lease, since the former leader may have granted one a
// moment ago. It reports whether this node still leads.
func (l *Leader) takeOver(ctx context.Context) bool {
	l.term = l.Raft.CurrentTerm()
	if err := l.Await(ctx, func() error { return l.Raft.Barrier(0).Error() }); err != nil || ctx.Err() != nil || l.Raft.CurrentTerm() != l.term {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.Current.Store(l) // comes first, so that the Leader of a former term grants nothing from here on
	l.began = l.Now()
	l.lastCheck = l.began
	l.sole = len(l.Servers()) == 1
	for _, row := range l.Machine.Members() {
		if row.Serves() {
			l.leases[row.ID] = l.assumeLease(row, l.began)
		}
	}
	return true
}

// raiseRules raises the generation and the level of rules where the registry is behind.
func (l *Leader) raiseRules(ctx context.Context) error {
	if err := l.raiseGeneration(ctx); err != nil {
		return err
	}
	return l.RaiseLevel(ctx, l.term)
}

// raiseGeneration gives the registry the generation of this node's disk, if that is higher. Only a
// sole member goes on after it has lost its log. Any other node has its generation from before it joined.
func (l *Leader) raiseGeneration(ctx context.Context) error {
	generation := l.Generation()
	if l.Machine.Generation() >= generation {
		return nil
	}
	raise := fsm.RaiseGeneration(generation)
	raise.GetRaiseGeneration().LogIsWhole = len(l.Servers()) > 1
	_, err := l.Propose(ctx, raise)
	return err
}

// ReadIndex is the index that this leader has applied. That covers all that it acknowledged
// and all that came before its term. Only then does it ask whether it still leads: if so,
// no other leader acknowledged anything more. Raft's commit index wouldn't do, because Raft's own
// entries never reach the state machine, so a follower couldn't wait for them.
func (l *Leader) ReadIndex(ctx context.Context) (uint64, error) {
	index := l.Machine.Index()
	if err := l.Verify(ctx); err != nil {
		return 0, asNotLeader(err)
	}
	if l.Current.Load() != l {
		return 0, errdefs.New(errdefs.NotLeader, "this node leads another term")
	}
	return index, nil
}

// asNotLeader wraps err as not_leader, for a node that asked for what only a leader does. It
// returns deadline and cancelled unchanged.
func asNotLeader(err error) error {
	if r := errdefs.ReasonOf(err); r == errdefs.Deadline || r == errdefs.Cancelled {
		return err
	}
	return errdefs.Wrap(errdefs.NotLeader, err, "this node doesn't lead")
}

// contextError is the error of a context that ended before anything was changed.
func contextError(ctx context.Context) error {
	return errdefs.Wrap(errdefs.ReasonOf(ctx.Err()), ctx.Err(), "nothing was written to the registry")
}

// signal sends on a channel of capacity 1, unless a signal waits there already.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
