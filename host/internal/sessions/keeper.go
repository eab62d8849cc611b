package sessions

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// lookEvery is how often Run looks at the sessions that are awake.
const lookEvery = 250 * time.Millisecond

// MemoryEngine is what a Keeper needs of the engine that runs the calls.
type MemoryEngine struct {
	Sessions *Table
	Registry checkpoint.Registry // nil: the host's registry can't keep the records
	States   driver.StateRegistry
	Log      hclog.Logger
	// Member finds a worker of this host; nil: there is none of that id.
	Member func(driver.WorkerID) *pool.Member
	// Go runs a function in a goroutine that the host waits for.
	Go func(func())
	// AsCall is Go for work that a stop or an upgrade waits for, as for a call. It returns false, and runs
	// nothing, once the host takes no more work.
	AsCall func(func()) bool
	// AwaitResumed blocks while a call that an earlier host has started in the session still runs.
	AwaitResumed func(context.Context, driver.SessionID) error
	// RunsResumed reports whether AwaitResumed would block.
	RunsResumed func(driver.SessionID) bool
	// BeginSleep keeps a stop or an upgrade waiting until end is called, since the next host couldn't finish a
	// sleep whose hooks have run. It reports false once either has begun.
	BeginSleep func() (end func(), ok bool)
	// LeaveHome takes a session off its home, with the adapter's hooks. The caller has the session's turn
	// alone. It reports false if that has to be tried later, along with the error of a save hook that has failed.
	LeaveHome func(context.Context, *Entry) (hasLeft bool, saveErr error)
}

// Keeper looks after the sessions whose memory is in a worker of this host.
type Keeper struct {
	MemoryEngine

	store    checkpoint.Store // nil: there is none; set before Run
	memories sync.Map         // SessionID to *memory
	woken    chan struct{}    // capacity 1; see wake
	workers  sync.Map         // *pool.Member to *workerJobs
	offers   sync.Map         // the set of open offers
	doubts   sync.Map         // doubtKey to each *Doubt that isn't settled
	count    counters

	loadCrashes sync.Map // *Entry to *loadCrashes
	asyncPools  sync.Map // the set of the pools that warnOfAsync has named

	isHurried atomic.Bool // the cluster's majority is ending, so each idle session goes to sleep at once

	life context.Context //nolint:containedctx // bounds the checkpoints that calls begin; it ends with Run
	end  context.CancelFunc
}

// NewKeeper makes a Keeper. It refuses all use of memory until it has a store.
func NewKeeper(e MemoryEngine) *Keeper {
	k := &Keeper{MemoryEngine: e, woken: make(chan struct{}, 1)}
	k.life, k.end = context.WithCancel(context.Background())
	return k
}

// UseStore gives the Keeper its store. It's called before Run.
func (k *Keeper) UseStore(s checkpoint.Store) { k.store = s }

// Run takes the checkpoints of idle sessions, puts sessions to sleep, and drops the dicts of those that
// have ended, until ctx ends. It uses no time while no session is awake.
func (k *Keeper) Run(ctx context.Context) {
	defer k.end()
	for {
		select {
		case <-k.woken:
		case <-ctx.Done():
			return
		}
		k.store.Prepare()
		for pool.Sleep(ctx, lookEvery) {
			awake := k.dicts()
			k.look(ctx, awake)
			if hasOffers := k.dropUnclaimed(ctx); !hasOffers && len(awake) == 0 {
				break
			}
		}
	}
}

// wake has Run look again, if it has found nothing the last time.
func (k *Keeper) wake() {
	select {
	case k.woken <- struct{}{}:
	default:
	}
}

// Adopt tells the Keeper that the table takes a session's record over, and returns the record of its memory.
// A worker that an earlier host has left may have the dict. Adopt doesn't block.
func (k *Keeper) Adopt(s *Entry) checkpoint.Record {
	if k.Registry == nil {
		return checkpoint.Record{}
	}
	row, _ := k.Registry.Row(s.ID())
	if !row.Exists() {
		return row.Record
	}
	if d := k.dictOf(s.ID()); d != nil && d.stay == row.Stay {
		d.entry.Store(s)
	} else if m := k.tryLock(s.ID()); m != nil {
		m.inherit(s, row)
		m.unlock()
	}
	return row.Record
}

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
