package callids

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Config has the limits of a [Table].
type Config struct {
	Node         string
	ResultTTL    time.Duration // for how long the end of a named call is kept
	ResultMemory int64         // bytes of kept results
	ResumeWait   time.Duration // zero: calls end with their host
	FetchTimeout time.Duration // bounds the reading of an ended call from its worker
	// DeadlineMargin is how much longer than its deadline a call is waited for, so that the worker's
	// own error arrives, which says what the tool was doing.
	DeadlineMargin time.Duration
	// AdoptWait bounds the wait for a session whose last home is being taken over.
	AdoptWait time.Duration
	// QuorumWait bounds the wait for a majority.
	QuorumWait time.Duration
	MaxIDs     int
	Claims     replicated.ClaimRegistry // nil: ids are only in memory
	Nodes      *Locator                 // nil: there's only this node
	// KeepsBothForms reports whether a run may have driver.FormBoth; nil: it never may.
	KeepsBothForms func() bool
}

// Table remembers the calls of one host by their ids.
type Table struct {
	cfg      Config
	engine   Engine
	sessions *sessions.Table
	started  time.Time

	results  *results.Table     // the calls that run, and those whose ends are with their workers
	kept     *keptresults.Store // the named calls that have ended
	runs     sync.Map           // the *namedRun of each id that runs
	backlogs sync.Map           // the *Backlog of each job that ran under the last host, until its worker lists it
	doubts   sync.Map           // the Doubt of each named call whose end is with its worker, by its id
	runCount atomic.Int64
	places   atomic.Uint64 // numbers the runs in their order of arrival
	locks    sync.Map      // by replicated.ClaimKey: a channel that is closed when the id's lock is free
	horizon  horizon
	running  *sessions.ResumedCalls
	joining  sessions.ResumedCalls // those of them that have yet to join their turn
	quick    quickTools
	jobs     atomic.Int64 // the unfinished ones
	waiting  jobBytes
	passed   passedJobs
	arrivals arrivals
	// unannounced has a channel for each session that moves without an announcement of jobs. It's closed after the move.
	unannounced sync.Map

	hasCarriers bool // the last host has handed over, and still has its HTTP connections

	allClaimSince atomic.Pointer[time.Time] // from then on all nodes claim their ids; nil: not known

	settled       chan struct{} // closed when no worker of an earlier host can list further calls
	callsListed   Signal        // a worker has listed its calls
	ownersChanged Signal        // this node has got or lost sessions
}

// New makes an empty table. Lookups of unknown ids wait until [Table.Settle] is called.
func New(cfg Config, engine Engine, table *sessions.Table) *Table {
	return &Table{
		cfg: cfg, engine: engine, sessions: table, running: table.Resumed(), started: time.Now(),
		results: results.NewTable(cfg.ResultMemory),
		kept:    keptresults.New(cfg.ResultMemory),
		settled: make(chan struct{}),
	}
}

// Close is called when no call runs any more. The kept results can still be exported.
func (t *Table) Close() {
	t.results.Close()
	t.kept.Stop()
	if t.cfg.Claims != nil && !t.sessions.LeaseLost() {
		ctx, cancel := context.WithTimeout(context.Background(), releaseWait)
		defer cancel()
		t.cfg.Claims.Flush(ctx)
	}
}

// Kept returns the results of the named calls that have ended.
func (t *Table) Kept() *keptresults.Store { return t.kept }

// Has reports whether the table has an id. Before it reports false, it waits for the workers of the
// last host to list their calls.
func (t *Table) Has(ctx context.Context, id string) (bool, error) {
	for {
		isLastLook := t.isSettled()
		listed := t.callsListed.Next() // taken before the lookup, so that no listing is missed
		if found := t.results.Find(id) != nil || t.kept.Has(replicated.ClaimKeyOf(id)); found || isLastLook {
			return found, nil
		}
		select {
		case <-listed:
		case <-t.settled:
		case <-ctx.Done():
			return false, errdefs.Ended(ctx, "while the workers of the last host were reattached")
		}
	}
}

// record puts the chunks that recv gives into an entry, and returns the call's end.
func (t *Table) record(ctx context.Context, e *results.Entry, recv func(context.Context) (driver.Message, error)) ([]byte, error) {
	putting := ctx
	if e.Stream { // only a stream waits for readers
		var cancel context.CancelFunc
		putting, cancel = t.engine.UntilStopping(ctx)
		defer cancel()
	}
	for {
		m, err := recv(ctx)
		if err != nil || m.Last {
			return m.Payload, err
		}
		if err := e.Put(putting, m); err != nil {
			return nil, err
		}
	}
}
