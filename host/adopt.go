package host

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
)

const (
	// adoptWait is how long a session's calls wait for its last home to answer. That takes 50 ms,
	// but seconds on an overloaded machine, and the worker's calls are lost with it.
	adoptWait = 5 * time.Second
	// rejoinWait bounds the registry write that binds a session to its last home.
	rejoinWait = 3 * time.Second
	// adoptBound bounds takeOver, which may wait for the dead owner's next start, and then
	// seatAdopted. It doesn't include ending the workers that aren't taken over.
	adoptBound = 5 * time.Second
	// maxAdoptions is the number of owners for which the host remembers that their workers
	// were taken over.
	maxAdoptions = 64
)

// adoptions are the takeovers of workers from dead owners, done or under way.
type adoptions struct {
	rejoin func(*sessions.Entry, driver.Session, driver.Left) // set to Host.rejoin by New

	mu sync.Mutex
	by map[driver.Owner]*adoption
}

// adoption is the takeover of one owner's workers.
type adoption struct {
	seated chan struct{} // closed once the workers have seats
	cancel context.CancelFunc
}

// rejoinInBackground binds a session that was moved here to its last home: a worker of this
// node's earlier host, or one that is adopted from a neighbour. The session's calls wait
// until settled is called.
func (h *Host) rejoinInBackground(s *sessions.Entry, record driver.Session, left driver.Left, settled func()) {
	started := h.background(func() {
		defer settled()
		h.adoptions.rejoin(s, record, left)
	})
	if !started {
		settled()
	}
}

// rejoin binds a session to its last home, if that worker is here or is adopted in time.
// When rejoin returns without having done so, the worker can't run the session's calls any
// more: it has ended, or was sent its end.
func (h *Host) rejoin(s *sessions.Entry, record driver.Session, left driver.Left) {
	m := s.Pool().Reattached(left.Home)
	if m == nil && h.cfg.Adopt != nil {
		<-h.adopt(left.Owner)
		m = s.Pool().Reattached(left.Home)
	}
	if m == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), adoptWait)
	defer cancel()
	if !s.Pool().AwaitStart(ctx, m) {
		h.endStarting(m)
		if ctx.Err() != nil {
			h.log.Warn("a worker doesn't answer in time: its sessions are restored", "worker", m.ID(), "within", adoptWait)
		}
		return
	}
	ctx, cancel = context.WithTimeout(context.Background(), rejoinWait) // all sessions of a lost node write at once
	defer cancel()
	bound, err := h.cfg.Registry.BindSession(ctx, record.ID, m.ID(), record.Epoch)
	if err != nil || !h.sessions.MayGoOn() {
		h.killFor(m, "a session that lived there can't go on there")
		return
	}
	s.GoOn(bound, m)
}

// endStarting ends a worker that hasn't taken up service, and waits until it's gone.
func (h *Host) endStarting(m *pool.Member) {
	m.Pool().EndStarting(h.stopping, m)
}

// Dislodge ends a worker that another host started, if it hasn't taken up service here, and
// returns once it's gone. It does nothing to any other worker.
func (h *Host) Dislodge(id driver.WorkerID) {
	for _, m := range h.startingReattached() {
		if m.ID() == id {
			h.endStarting(m)
		}
	}
}

// adopt takes over the workers of a dead owner, once for all its sessions. It returns a
// channel that is closed when the workers have seats.
//
// An adopted worker has a seat beside those that the pool wants, and takes any call while
// it's there. It goes when no session has its home there any more, but stays for 10 s at
// least.
func (h *Host) adopt(from driver.Owner) <-chan struct{} {
	h.adoptions.mu.Lock()
	defer h.adoptions.mu.Unlock()
	if a := h.adoptions.by[from]; a != nil {
		return a.seated
	}
	h.adoptions.makeRoom()
	ctx, cancel := context.WithTimeout(context.Background(), adoptBound)
	a := &adoption{seated: make(chan struct{}), cancel: cancel}
	h.adoptions.by[from] = a
	if !h.sessions.MayGoOn() {
		a.finish()
		return a.seated
	}
	started := h.background(func() {
		defer a.finish()
		h.seatAdopted(h.takeOver(ctx, from)) //nolint:contextcheck // the seating has a time of its own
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

// abandonAdoptions stops all takeovers, and ends the workers of other hosts that haven't
// taken up service here: a frozen worker may be in the middle of a call, which would go on
// under the next lease.
func (h *Host) abandonAdoptions() {
	h.adoptions.mu.Lock()
	under := slices.Collect(maps.Values(h.adoptions.by))
	h.adoptions.mu.Unlock()
	for _, a := range under {
		a.cancel()
		<-a.seated
	}
	var ending sync.WaitGroup
	for _, m := range h.startingReattached() {
		ending.Go(func() { h.endStarting(m) })
	}
	ending.Wait()
}

// makeRoom forgets the adoptions that are done, when there are too many. The mutex is held.
func (a *adoptions) makeRoom() {
	if len(a.by) >= maxAdoptions {
		maps.DeleteFunc(a.by, func(_ driver.Owner, one *adoption) bool { return pool.IsDone(one.seated) })
	}
}

// takeOver asks Config.Adopt for the workers of a dead owner.
func (h *Host) takeOver(ctx context.Context, from driver.Owner) []driver.Survivor {
	if _, ok := h.cfg.Launcher.(driver.Reattacher); !ok {
		return nil
	}
	return h.cfg.Adopt(ctx, from)
}

// seatAdopted gives each adopted worker a seat in its pool, and ends those that get none.
func (h *Host) seatAdopted(all []driver.Survivor) {
	launcher, _ := h.cfg.Launcher.(driver.Reattacher)                    // without a Reattacher, all is empty
	ctx, cancel := context.WithTimeout(context.Background(), adoptBound) // takeOver may have used up its own time
	defer cancel()
	for _, s := range all {
		p := h.pools.Named(s.Pool)
		if p == nil || !h.sessions.MayGoOn() || p.SeatAdopted(ctx, h.stopping, s.Worker) != nil {
			launcher.Forsake(s.Worker)
		}
	}
}
