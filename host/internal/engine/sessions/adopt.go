package sessions

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	// AdoptWait is how long a session's calls wait for its last home, a worker started by another host, to answer. An
	// answer takes 50 ms, but seconds on an overloaded machine. After AdoptWait the worker is ended, and its calls are
	// lost.
	AdoptWait = 5 * time.Second
	// RejoinWait bounds the registry write that binds a session to its last home.
	RejoinWait = 3 * time.Second
	// adoptBound is the time limit of takeOver, which may wait for the dead owner to restart. seatAdopted then gets the
	// same limit afresh. The time to end the workers that aren't taken over comes on top.
	adoptBound = 5 * time.Second
	// maxAdoptions is the number of dead owners whose takeovers the host remembers, before it forgets the finished
	// takeovers.
	maxAdoptions = 64
)

// adoptions are the takeovers of workers from dead owners, done or under way.
type adoptions struct {
	mu sync.Mutex
	by map[driver.Owner]*adoption
}

// adoption is the takeover of one owner's workers.
type adoption struct {
	seated chan struct{} // closed once the workers have seats
	cancel context.CancelFunc
}

// rejoinInBackground binds a session that was moved here to its last home. That home is a worker of this node's earlier
// host, or a worker adopted from another node on this machine. The session's calls wait until settled is called.
func (l *Lifecycle) rejoinInBackground(s *Entry, record driver.Session, left driver.Left, settled func()) {
	started := l.life.Background(func() {
		defer settled()
		l.rejoinLastHome(s, record, left)
	})
	if !started {
		settled()
	}
}

// rejoinLastHome binds a session to its last home, if that worker is on this host or is adopted in time. If the session
// stays unbound, the worker can't run the session's calls any more: it has exited or is being killed.
func (l *Lifecycle) rejoinLastHome(s *Entry, record driver.Session, left driver.Left) {
	m := s.Pool().Reattached(left.Home)
	if m == nil && l.cfg.Adopt != nil {
		<-l.adopt(left.Owner)
		m = s.Pool().Reattached(left.Home)
	}
	if m == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), AdoptWait)
	defer cancel()
	if !s.Pool().AwaitStart(ctx, m) {
		l.endStarting(m)
		if ctx.Err() != nil {
			l.log.Warn("a worker doesn't answer in time: its sessions are restored", "worker", m.ID(), "within", AdoptWait)
		}
		return
	}
	ctx, cancel = context.WithTimeout(context.Background(), RejoinWait) // long, as all sessions of a lost node write at once
	defer cancel()
	bound, err := l.registry.BindSession(ctx, record.ID, m.ID(), record.Epoch)
	if err != nil || !l.MayGoOn() {
		m.Pool().KillFor(m, "a session that lived there can't go on there")
		return
	}
	s.GoOn(bound, m)
}

// endStarting ends a worker that isn't ready for calls yet, and waits until it's gone.
func (l *Lifecycle) endStarting(m *pool.Member) {
	m.Pool().EndStarting(l.life.Stopping(), m)
}

// adopt takes over the workers of a dead owner. All sessions of that owner share one takeover. adopt returns a channel
// that is closed when the workers have seats.
//
// An adopted worker gets an extra seat beyond the pool's size, and takes any call. The pool stops the worker once it's no
// session's home any more, but keeps it for at least 10 s.
func (l *Lifecycle) adopt(from driver.Owner) <-chan struct{} {
	l.adoptions.mu.Lock()
	defer l.adoptions.mu.Unlock()
	if a := l.adoptions.by[from]; a != nil {
		return a.seated
	}
	l.adoptions.makeRoom()
	ctx, cancel := context.WithTimeout(context.Background(), adoptBound)
	a := &adoption{seated: make(chan struct{}), cancel: cancel}
	l.adoptions.by[from] = a
	if !l.MayGoOn() {
		a.finish()
		return a.seated
	}
	started := l.life.Background(func() {
		defer a.finish()
		l.seatAdopted(l.takeOver(ctx, from)) //nolint:contextcheck // seatAdopted sets its own timeout
	})
	if !started {
		a.finish()
	}
	return a.seated
}

func (a *adoption) finish() {
	a.cancel()
	close(a.seated)
}

// abandonAdoptions cancels all takeovers, and ends the workers from other hosts that aren't ready for calls here yet. Such
// a worker may be frozen in the middle of a call, and that call would otherwise continue under this node's next lease.
func (l *Lifecycle) abandonAdoptions() {
	l.adoptions.mu.Lock()
	under := slices.Collect(maps.Values(l.adoptions.by))
	l.adoptions.mu.Unlock()
	for _, a := range under {
		a.cancel()
		<-a.seated
	}
	var ending sync.WaitGroup
	for _, m := range l.StartingReattached() {
		ending.Go(func() { l.endStarting(m) })
	}
	ending.Wait()
}

// makeRoom forgets the finished adoptions once there are maxAdoptions or more. The mutex is held.
func (a *adoptions) makeRoom() {
	if len(a.by) >= maxAdoptions {
		maps.DeleteFunc(a.by, func(_ driver.Owner, one *adoption) bool { return pool.IsDone(one.seated) })
	}
}

// takeOver asks Config.Adopt for the surviving workers of a dead owner.
func (l *Lifecycle) takeOver(ctx context.Context, from driver.Owner) []driver.Survivor {
	if l.cfg.Reattacher == nil {
		return nil
	}
	return l.cfg.Adopt(ctx, from)
}

// seatAdopted gives each adopted worker a seat in its pool, and ends the workers that get no seat.
func (l *Lifecycle) seatAdopted(all []driver.Survivor) {
	ctx, cancel := context.WithTimeout(context.Background(), adoptBound) // a fresh limit: takeOver may have used up the first
	defer cancel()
	for _, s := range all {
		p := l.pools.Named(s.Pool)
		if p == nil || !l.MayGoOn() || p.SeatAdopted(ctx, l.life.Stopping(), s.Worker) != nil {
			l.cfg.Reattacher.Forsake(s.Worker)
		}
	}
}

// StartingReattached lists the workers of other hosts that have seats here, and aren't ready yet.
func (l *Lifecycle) StartingReattached() (all []*pool.Member) {
	for _, p := range l.pools.Serving() {
		all = append(all, p.StartingReattached()...)
	}
	return all
}

// Dislodge ends the worker id if another host started it and it isn't ready for calls here yet, and returns once the
// worker is gone. For any other worker, Dislodge does nothing.
func (l *Lifecycle) Dislodge(id driver.WorkerID) {
	for _, m := range l.StartingReattached() {
		if m.ID() == id {
			l.endStarting(m)
		}
	}
}
