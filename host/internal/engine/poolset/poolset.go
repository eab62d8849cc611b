// Package poolset holds the pools of a host, and runs them. Pools come and go while the host runs.
//
// A pool that is added runs before it serves, and a pool that is removed runs on after it has served.
// So calls never wait for a pool that may not start, and a removed pool finishes its calls.
//
// # Concurrency
//
// Readers take no lock: each change replaces the whole list.
package poolset

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Set is the pools of one host.
type Set struct {
	releaser driver.Launcher // may be nil
	lists    atomic.Pointer[lists]
	begun    chan struct{} // closed by Run

	mu    sync.Mutex             // guards the fields below, and is held while lists is replaced
	start func(p *pool.Pool) run // nil before Run, and once Wait was called
	runs  map[*pool.Pool]run
}

// lists is never changed once it's stored.
type lists struct {
	byName  map[string]*pool.Pool // of serving
	serving []*pool.Pool
	all     []*pool.Pool
	cuts    map[*pool.Pool]chan struct{} // of all
}

// run is the goroutines of one pool.
type run struct {
	end   context.CancelFunc
	seats *errgroup.Group
}

// New returns a set in which the given pools serve. It starts nothing.
func New(pools []*pool.Pool, releaser driver.Launcher) *Set {
	s := &Set{releaser: releaser, begun: make(chan struct{}), runs: map[*pool.Pool]run{}}
	s.store(pools, pools)
	return s
}

// Named finds a pool that serves; nil: there is none of that name.
func (s *Set) Named(name string) *pool.Pool { return s.lists.Load().byName[name] }

// Serving lists the pools that take new calls, sorted by name. The list must not be changed.
func (s *Set) Serving() []*pool.Pool { return s.lists.Load().serving }

// All is Serving with the pools that are being added or removed, which have workers too.
func (s *Set) All() []*pool.Pool { return s.lists.Load().all }

// Names lists the names of the pools that serve, sorted.
func (s *Set) Names() []string { return slices.Sorted(maps.Keys(s.lists.Load().byName)) }

// Run starts the pools, and doesn't block. They run until life ends, and so do pools that are added.
func (s *Set) Run(life context.Context, rt *pool.Runtime) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.start = func(p *pool.Pool) run {
		ctx, end := context.WithCancel(life)
		r := run{end: end, seats: &errgroup.Group{}}
		r.seats.Go(func() error {
			defer p.Close()
			p.Run(ctx, r.seats, rt)
			return nil
		})
		return r
	}
	for _, p := range s.All() {
		s.runs[p] = s.start(p)
	}
	close(s.begun)
}

// Begun is closed once Run was called.
func (s *Set) Begun() <-chan struct{} { return s.begun }

// Wait blocks until all pools have ended. The error names the workers that couldn't be stopped.
func (s *Set) Wait() error {
	s.mu.Lock()
	s.start = nil
	runs := slices.Collect(maps.Values(s.runs))
	s.mu.Unlock()
	var errs []error
	for _, r := range runs {
		errs = append(errs, r.seats.Wait())
	}
	return errors.Join(errs...)
}

// Swap lets the pools of Start serve in place of the pools in out. A call sees both changes or neither.
func (s *Set) Swap(in, out []*pool.Pool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.store(append(without(s.Serving(), out...), in...), s.All())
}

// CutCalls closes CallsCut of a pool that is closed.
func (s *Set) CutCalls(p *pool.Pool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if cut := s.lists.Load().cuts[p]; cut != nil && !pool.IsDone(cut) {
		close(cut)
	}
}

// CallsCut is closed when the running calls of a pool are to be cancelled. It's nil for a pool that isn't in the set.
func (s *Set) CallsCut(p *pool.Pool) <-chan struct{} { return s.lists.Load().cuts[p] }

// Stop ends a pool that doesn't serve, and blocks until its workers are gone.
func (s *Set) Stop(p *pool.Pool) error {
	s.mu.Lock()
	r := s.runs[p]
	s.mu.Unlock()
	p.Close()
	r.end()
	if err := r.seats.Wait(); err != nil {
		return err // The pool stays in the set, so that Wait reports its worker too.
	}
	if s.releaser != nil {
		s.releaser.ReleasePool(p.Name())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.runs, p)
	s.store(s.Serving(), without(s.All(), p))
	return nil
}

// add runs pools that don't serve yet.
func (s *Set) add(pools []*pool.Pool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.start == nil {
		return driver.Draining()
	}
	s.store(s.Serving(), slices.Concat(s.All(), pools))
	for _, p := range pools {
		s.runs[p] = s.start(p)
	}
	return nil
}

func (s *Set) store(serving, all []*pool.Pool) {
	next := &lists{byName: map[string]*pool.Pool{}, serving: sorted(serving), all: sorted(all), cuts: map[*pool.Pool]chan struct{}{}}
	last := s.lists.Load()
	for _, p := range all {
		if last != nil && last.cuts[p] != nil {
			next.cuts[p] = last.cuts[p]
		} else {
			next.cuts[p] = make(chan struct{})
		}
	}
	for _, p := range serving {
		next.byName[p.Name()] = p
	}
	s.lists.Store(next)
}

func sorted(pools []*pool.Pool) []*pool.Pool {
	return slices.SortedFunc(slices.Values(pools), func(a, b *pool.Pool) int { return strings.Compare(a.Name(), b.Name()) })
}

func without(pools []*pool.Pool, out ...*pool.Pool) []*pool.Pool {
	return slices.DeleteFunc(slices.Clone(pools), func(p *pool.Pool) bool { return slices.Contains(out, p) })
}

// Member finds a worker that isn't dead; nil: there is none of that id.
func (s *Set) Member(id driver.WorkerID) *pool.Member {
	for _, p := range s.All() {
		if m := p.Find(id); m != nil {
			return m
		}
	}
	return nil
}

// Workers lists the workers of one pool, or with an empty name of all pools.
func (s *Set) Workers(name string) []poolstatus.Worker {
	list := []poolstatus.Worker{}
	for _, p := range s.All() {
		if name == "" || name == p.Name() {
			list = append(list, p.Workers()...)
		}
	}
	return list
}

// Removed is the error of a call that is refused or cancelled because its pool was removed.
func Removed(p *pool.Pool) *errdefs.Error {
	e := errdefs.New(errdefs.Draining, "pool %s was removed, and the call didn't end within shutdown_timeout", p.Name())
	e.Hint = "call a host that has the pool, or this one when the pool is back"
	return e
}
