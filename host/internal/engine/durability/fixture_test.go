package durability_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/vmihailenco/msgpack/v5"
	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/procrecords"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// rig is a Keeper without an engine. It has a pool with one fake worker, and the one session s.
type rig struct {
	*testing.T
	*durability.Keeper

	registry registry.Registry
	records  checkpoint.Registry
	launcher *drivertest.Launcher
	store    store
	session  *session
	stay     uint64 // of the worker's dict
}

func inBubble(t *testing.T, settings checkpoint.Settings, test func(r *rig)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log, life, registry := hclog.NewNullLogger(), lifetime.New(), registry.NewLocal(0)
		cfg := pool.Config{Name: "ml", Command: driver.Command{Path: "fake"}, Size: 1, Memory: settings}
		p := pool.New(cfg.WithDefaults(time.Hour), pool.Env{Log: log, Go: life.Go})
		record, err := registry.OpenSession(t.Context(), driver.Session{ID: "s", Pool: "ml"})
		if err != nil {
			t.Fatal(err)
		}
		r := &rig{T: t, registry: registry, records: registry.Memories(), launcher: &drivertest.Launcher{}}
		r.session = &session{record: record, pool: p, turn: make(chan struct{}, 1)}
		r.Keeper = durability.New(durability.Config{Sessions: r.session, Registry: registry, Store: &r.store, Lifetime: life, Log: log, Member: p.Member})

		var machine driver.MachineID
		runtime := pool.NewRuntime(launcher{r.launcher}, nil, procrecords.New(registry, "n1", machine, log), 1)
		runtime.NewID, runtime.Leaving = life.NewWorkerID, life.IsLeaving
		ctx, cancel := context.WithCancel(t.Context())
		var seats errgroup.Group
		life.Go(func() { p.Run(ctx, &seats, runtime) })
		life.Go(func() { r.Keeper.Run(ctx) })
		defer func() {
			cancel()
			life.Wait()
			_ = seats.Wait()
		}()
		synctest.Wait()
		test(r)
	})
}

// offer is what the host tells a worker about its session's memory.
type offer struct {
	Stay     uint64 `msgpack:"stay"`
	Manifest []byte `msgpack:"manifest"`
	Loss     *loss  `msgpack:"loss,omitempty"`
}

type loss struct {
	Calls   uint64 `msgpack:"calls"`
	IsExact bool   `msgpack:"is_exact"`
}

// call does what the engine and a worker do for a call that changes the memory. It returns the loss that the
// worker was told of, and the error for the caller.
func (r *rig) call() (*loss, error) {
	r.Helper()
	s := r.session
	s.turn <- struct{}{}
	ticket := pool.NewTicket(s.pool, "c", driver.Request{Session: "s"}, nil)
	defer ticket.Close()
	g, err := s.pool.Checkout(r.Context(), pool.Placement{}, ticket)
	if err != nil {
		r.Fatal(err)
	}
	g.BindSession(s.record.Epoch, false)
	s.grant.Store(g)
	var told *loss
	if s.memoryAt.Load() != g.Member() {
		told = r.load(pool.WithLineage(r.Context(), s.pool.Descent(g.Member().ID(), "c")))
	}
	pending := r.Ended(s, durability.EndedCall{Grant: g, Run: answered{}, Deadline: time.Now().Add(time.Minute)})
	s.grant.Store(nil)
	s.usedAt.Store(time.Now().UnixNano())
	g.Release()
	s.PassUnused()
	return told, pending.Wait(r.Context())
}

func (r *rig) load(ctx context.Context) *loss {
	r.Helper()
	var got offer
	request, _ := msgpack.Marshal(offer{Stay: r.stay})
	answer, err := r.Open(ctx, request)
	if err == nil {
		err = msgpack.Unmarshal(answer, &got)
	}
	if err == nil {
		request, _ = msgpack.Marshal(offer{Stay: got.Stay, Manifest: got.Manifest})
		_, err = r.Hold(ctx, request)
	}
	if err != nil {
		r.Fatal(err)
	}
	r.stay = got.Stay
	return got.Loss
}

func (r *rig) mustCall() *loss {
	r.Helper()
	told, err := r.call()
	if err != nil {
		r.Fatal(err)
	}
	return told
}

func (r *rig) record() checkpoint.Record {
	synctest.Wait()
	row, _ := r.records.Row("s")
	return row.Record
}

// session implements durability.Session, and durability.Sessions for a node that has only this session.
type session struct {
	record driver.Session
	pool   *pool.Pool
	turn   chan struct{} // full while the turn is taken

	grant    atomic.Pointer[pool.Grant]
	memoryAt atomic.Pointer[pool.Member]
	usedAt   atomic.Int64
	hasLeft  atomic.Bool
	uses     atomic.Int64 // counts the calls of Use

	mu        sync.Mutex // guards saveError
	saveError error      // of the save hook
}

func (s *session) ID() driver.SessionID       { return s.record.ID }
func (s *session) Pool() *pool.Pool           { return s.pool }
func (*session) Owner() string                { return "" }
func (*session) Saved() []byte                { return nil }
func (s *session) SetMemoryAt(m *pool.Member) { s.memoryAt.Store(m) }
func (s *session) PassUnused()                { <-s.turn }

func (s *session) State() durability.State {
	return durability.State{Record: s.record, IsOpen: !s.hasLeft.Load()}
}

func (s *session) Use(time.Time) driver.SessionUse {
	s.uses.Add(1)
	return driver.SessionUse{UsedAt: time.Unix(0, s.usedAt.Load()), Running: len(s.Grants())}
}

func (s *session) Grants() []*pool.Grant {
	return slices.DeleteFunc([]*pool.Grant{s.grant.Load()}, func(g *pool.Grant) bool { return g == nil })
}

func (s *session) ReserveTurn() func(context.Context) error {
	return func(ctx context.Context) error {
		select {
		case s.turn <- struct{}{}:
			return nil
		case <-ctx.Done():
			return errdefs.Ended(ctx, "while the turn was awaited")
		}
	}
}

func (s *session) TakeIfFree() bool {
	select {
	case s.turn <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s *session) Find(driver.SessionID) durability.Session {
	if s.hasLeft.Load() {
		return nil
	}
	return s
}

func (*session) IsLocal(context.Context, driver.SessionID) bool            { return false }
func (*session) ShareTurn() func()                                         { return func() {} }
func (*session) Owns(driver.Session) error                                 { return nil }
func (*session) HasResumedCall(driver.SessionID) bool                      { return false }
func (*session) AwaitResumedCalls(context.Context, driver.SessionID) error { return nil }
func (s *session) TakeIfIdle(context.Context, durability.Session) bool     { return s.TakeIfFree() }
func (*session) MayMove(durability.Session) bool                           { return false }

func (*session) MoveToRoom(context.Context, durability.Session, durability.WorkerFate) error {
	return errdefs.New(errdefs.DiskFull, "there is no other node")
}

func (s *session) DepartToSleep(_ context.Context, _ durability.Session, unload func() (bool, error)) (bool, error) {
	s.mu.Lock()
	err := s.saveError
	s.mu.Unlock()
	if err != nil {
		return true, err
	}
	_, err = unload()
	return false, err
}

func (s *session) failSaveHook(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saveError = err
}

// launcher launches workers that grant each request about their memory.
type launcher struct{ *drivertest.Launcher }

func (l launcher) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	w, err := l.Launcher.Launch(ctx, spec, serve)
	return worker{w}, err
}

type worker struct{ driver.Worker }

func (w worker) Start(ctx context.Context, inv driver.Invocation) (driver.Run, error) {
	if strings.HasPrefix(inv.Tool, checkpoint.ToolPrefix) && !pool.IsDone(w.Done()) {
		return answered{}, nil
	}
	return w.Worker.Start(ctx, inv)
}

// answered is a run that has succeeded.
type answered struct{ driver.Run }

func (answered) End() error { return nil }

func (answered) Recv(context.Context) (driver.Message, error) { return driver.Message{Last: true}, nil }

// store is the store of a host without other nodes.
type store struct {
	checkpoint.Store // nil: no test sends a checkpoint to another node

	isFull   atomic.Bool
	isEnding atomic.Bool
}

func (s *store) Receive(ctx context.Context, u checkpoint.Upload) (checkpoint.Stored, error) {
	if s.isFull.Load() {
		return checkpoint.Stored{}, errdefs.New(errdefs.DiskFull, "the store is full")
	}
	return checkpoint.Stored{Manifest: sha256.Sum256(fmt.Append(nil, u.Origin)), Size: 1}, u.Ask(ctx, checkpoint.Ticket{})
}

func (*store) Replicate(context.Context, checkpoint.Hash, checkpoint.Row) ([]string, error) {
	return nil, nil
}

func (*store) Offer(checkpoint.Row) (checkpoint.Ticket, error) { return checkpoint.Ticket{}, nil }
func (*store) Has(checkpoint.Hash) bool                        { return true }
func (*store) Room() (used, limit int64)                       { return 0, 0 }
func (s *store) IsMajorityEnding() bool                        { return s.isEnding.Load() }
func (*store) Prepare()                                        {}
