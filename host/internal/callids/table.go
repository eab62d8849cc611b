package callids

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/results"
	"github.com/snakepit-go/snakepit/host/session"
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
}

// Table remembers the calls of one host by their ids.
type Table struct {
	cfg      Config
	engine   Engine
	sessions *session.Table
	started  time.Time

	results *results.Table
	horizon horizon
	running runningCalls

	settled       chan struct{} // closed when no worker of an earlier host can list further calls
	callsListed   Signal        // a worker has listed its calls
	ownersChanged Signal        // this node has got or lost sessions
}

// New makes an empty table. Lookups of unknown ids wait until [Table.Settle] is called.
func New(cfg Config, engine Engine, sessions *session.Table) *Table {
	return &Table{
		cfg: cfg, engine: engine, sessions: sessions, started: time.Now(),
		results: results.NewTable(cfg.ResultMemory),
		settled: make(chan struct{}),
	}
}

// Close forgets all ids.
func (t *Table) Close() { t.results.Close() }

// Has reports whether the table has an id. Before it reports false, it waits for the workers of the
// last host to list their calls.
func (t *Table) Has(ctx context.Context, id string) (bool, error) {
	e, err := t.find(ctx, id)
	return e != nil, err
}

// find returns the entry of an id, or nil once no worker can list a call with that id any more.
func (t *Table) find(ctx context.Context, id string) (*results.Entry, error) {
	for !t.isSettled() {
		listed := t.callsListed.Next() // taken before the lookup, so that no listing is missed
		if e := t.results.Find(id); e != nil {
			return e, nil
		}
		select {
		case <-listed:
		case <-t.settled:
		case <-ctx.Done():
			return nil, errdefs.Ended(ctx, "while the workers of the last host were reattached")
		}
	}
	return t.results.Find(id), nil
}

// record puts what recv gives into an entry, until the call ends.
func (t *Table) record(ctx context.Context, e *results.Entry, recv func(context.Context) (driver.Message, error)) {
	putting, cancel := t.engine.UntilStopping(ctx)
	defer cancel()
	for {
		m, err := recv(ctx)
		if err != nil || m.Last {
			end(e, m.Payload, err)
			return
		}
		if err := e.Put(putting, m); err != nil {
			end(e, m.Payload, err)
			return
		}
	}
}

// end gives an entry its result or error. A call that was refused before it ran frees its id.
func end(e *results.Entry, result []byte, err error) {
	refused := errors.Is(err, errdefs.ErrUnavailable) || errors.Is(err, errdefs.ErrExhausted) || errors.Is(err, errdefs.ErrFenced)
	if refused && !errdefs.MayHaveRun(err) {
		e.Forget()
	}
	e.End(result, err)
}
