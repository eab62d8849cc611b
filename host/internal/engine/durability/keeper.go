package durability

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/tokenshare"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// lookEvery is how often Run starts the work that is due for the sessions that are awake.
const lookEvery = 250 * time.Millisecond

// Config is what a Keeper needs of its host.
type Config struct {
	Sessions Sessions
	Registry registry.Registry
	Lifetime *lifetime.Lifetime // owns the Keeper's goroutines
	Log      hclog.Logger
	Store    checkpoint.Store // nil: sessions have no memory

	Member        func(driver.WorkerID) *pool.Member // finds a worker of this host; nil: there is none
	LacksMemory   func() bool                        // reports whether the machine is short of memory; may be nil
	CloseHookWait time.Duration                      // how long the dict of an ended session is kept for its close hook
	MaxSessions   int                                // the most pending checkpoints that CheckRoom waits for
	SharePerToken float64                            // the part of the store that the sessions of one token may take; zero: all
}

// Keeper looks after the sessions whose memory is in a worker of this host. It decides when a checkpoint is
// taken, when a session sleeps, and what a session is told of a loss.
type Keeper struct {
	sessions Sessions
	registry registry.Registry
	records  checkpoint.Registry
	lifetime *lifetime.Lifetime
	log      hclog.Logger

	member        func(driver.WorkerID) *pool.Member
	lacksMemory   func() bool // may be nil
	closeHookWait time.Duration
	maxSessions   int
	sharePerToken float64
	byOwner       tokenshare.Tally

	store    checkpoint.Store // nil if the host has no checkpoint store
	memories sync.Map         // SessionID to *memory
	agenda   *agenda
	woken    chan struct{} // capacity 1; wake sends on it to make Run resume its checks
	workers  sync.Map      // *pool.Member to *workerJobs
	offers   sync.Map      // a set of offer: the dicts that workers were told to load, and haven't confirmed
	doubts   sync.Map      // doubtKey to *Doubt, for the Doubts that aren't settled
	count    counters
	patches  patchUse

	loadCrashes  sync.Map // Session to *loadCrashes
	asyncPools   sync.Map // the set of the names of the pools that warnOfAsync has warned about
	replacements sync.Map // a set of *Replacement: those on which End hasn't been called yet

	// isHurried is set while so many nodes are stopping that the cluster will lose its majority. Each idle session then
	// goes to sleep at once.
	isHurried atomic.Bool

	life context.Context //nolint:containedctx // the context of the checkpoints that calls start; ends with Run
	end  context.CancelFunc
}

// New returns a Keeper. The Keeper refuses all requests for session memory until UseStore has given it a store.
func New(cfg Config) *Keeper {
	k := &Keeper{
		sessions: cfg.Sessions, registry: cfg.Registry, records: cfg.Registry.Memories(), lifetime: cfg.Lifetime, log: cfg.Log, store: cfg.Store,
		member: cfg.Member, lacksMemory: cfg.LacksMemory, closeHookWait: cfg.CloseHookWait, maxSessions: cfg.MaxSessions,
		sharePerToken: cfg.SharePerToken, agenda: newAgenda(), woken: make(chan struct{}, 1),
	}
	k.byOwner.Scan = k.countBytes
	k.life, k.end = context.WithCancel(context.Background())
	return k
}

// HasStore reports whether sessions can have a memory on this host.
func (k *Keeper) HasStore() bool { return k.store != nil }

// IsMajorityEnding reports whether so many nodes stop or are down that checkpoints may soon be impossible.
func (k *Keeper) IsMajorityEnding() bool { return k.store.IsMajorityEnding() }

// Run does the Keeper's background work until ctx ends: it takes checkpoints of idle sessions, puts sessions to sleep, and
// drops the dicts of sessions that have ended. It doesn't poll while no session is awake, and no patch is to be folded.
func (k *Keeper) Run(ctx context.Context) {
	defer k.end()
	for {
		select {
		case <-k.woken:
		case <-ctx.Done():
			return
		}
		k.store.Prepare()
		for sleep.For(ctx, lookEvery) {
			members := k.agenda.members()
			k.look(ctx, members)
			k.foldIfDue(ctx)
			if hasOffers := k.dropUnclaimed(ctx); !hasOffers && len(members) == 0 && !k.patches.areMany() {
				break
			}
		}
	}
}

// wake makes Run resume its periodic checks, which pause while no session is awake.
func (k *Keeper) wake() {
	select {
	case k.woken <- struct{}{}:
	default:
	}
}

// Adopt returns the memory record of a session from the registry that this node starts to serve. If a worker of an earlier
// host still has the session's dict, the Keeper tracks that dict from now on. Adopt doesn't block.
func (k *Keeper) Adopt(s Session) checkpoint.Record {
	row, _ := k.records.Row(s.ID())
	if !row.Exists() {
		return row.Record
	}
	k.patches.add(len(row.Patch))
	if k.patches.areMany() {
		k.wake()
	}
	if d := k.dictOf(s.ID()); d != nil && d.stay == row.Stay {
		d.setSession(s)
		k.agenda.lookSoon(d)
	} else if m := k.tryLock(s.ID()); m != nil {
		m.inherit(s, row)
		m.unlock()
	}
	return row.Record
}

// NoteLeft tells the Keeper that a session's State is no longer open, so that the session's dict is dropped in time. It
// doesn't block, and calls no method of a Session.
func (k *Keeper) NoteLeft(id driver.SessionID) {
	if d := k.dictOf(id); d != nil {
		k.agenda.lookSoon(d)
	}
}

// IsAwake reports whether a worker of this host has a session's dict.
func (k *Keeper) IsAwake(id driver.SessionID) bool { return k.dictOf(id) != nil }

// dictOf returns a session's dict in a worker of this host, or nil.
func (k *Keeper) dictOf(id driver.SessionID) *dict {
	v, _ := k.memories.Load(id)
	if m, ok := v.(*memory); ok {
		return m.dict.Load()
	}
	return nil
}

// dicts lists the dicts in this host's workers.
func (k *Keeper) dicts() (all []*dict) {
	k.memories.Range(func(_, v any) bool {
		m, _ := v.(*memory)
		if d := m.dict.Load(); d != nil {
			all = append(all, d)
		}
		return true
	})
	return all
}
