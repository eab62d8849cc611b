package pool

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// spare is a started worker that stands by. It has no seat, so no call and no session finds it.
// A seat that needs a worker takes it in place of a start.
type spare struct {
	member *Member
	end    context.CancelFunc // ends it, unless a seat has taken it
	taken  chan struct{}      // closed when a seat has taken it

	conf       *Config // the configuration with which it was started
	generation uint64
	ending     bool // end was called; only the reconciler uses this field

	worker driver.Worker // nil while it starts; the pool's mutex guards it
}

// spareState is what the reconciler remembers about spare workers.
type spareState struct {
	backoff backoff
	resume  time.Time // when the next may start, after a spare worker couldn't start or has died
}

// keepSpares starts spare workers once all seats have their workers. It ends the spare workers that
// are too many or older than a reload.
func (rec *reconciler) keepSpares(ctx context.Context, now time.Time, next *alarm) {
	p := rec.pool
	p.mu.Lock()
	settled := p.ready >= p.want && !p.isClosed() && !slices.ContainsFunc(rec.seats, (*seat).waitsWithOldSandbox)
	all := slices.Clone(p.spares)
	p.mu.Unlock()
	missing := p.Config().Spares
	for _, s := range all {
		switch {
		case s.ending:
		case missing <= 0 || !p.isCurrent(s):
			s.ending = true
			s.end()
		default:
			missing--
		}
	}
	if missing <= 0 || !settled {
		return
	}
	if now.Before(rec.spares.resume) {
		next.before(rec.spares.resume)
		return
	}
	for range missing {
		rec.openSpare(ctx)
	}
}

// isCurrent reports whether a spare worker is what a seat would start now.
func (p *Pool) isCurrent(s *spare) bool {
	if s.member.hasOldSandbox() {
		return false
	}
	conf := p.Config()
	return s.generation == p.generation.Load() && (s.conf == conf || !outdates(s.conf, conf))
}

func (rec *reconciler) openSpare(ctx context.Context) {
	p := rec.pool
	spareCtx, end := context.WithCancel(ctx)
	s := &spare{
		member: newMember(p, -1, rec.shared.NewID(p.name)), end: end, taken: make(chan struct{}),
		conf: p.Config(), generation: p.generation.Load(),
	}
	p.mu.Lock()
	p.spares = append(p.spares, s)
	p.mu.Unlock()
	rec.group.Go(func() error {
		defer end()
		return p.keepSpare(ctx, spareCtx, s, rec.shared)
	})
}

// keepSpare starts a spare worker, and returns once a seat has taken it or it's gone. An error
// says that it isn't gone.
func (p *Pool) keepSpare(hostCtx, ctx context.Context, s *spare, rt *Runtime) error {
	defer p.wakeReconciler()
	defer p.unlistSpare(s)
	worker, err := p.launchSpare(ctx, s, rt)
	if err != nil {
		if ctx.Err() == nil {
			p.spareFailed(s, poolstatus.EventStartFailed, p.asStartFailed(s.member, err))
		}
		return nil
	}
	process := worker.Description().Process
	rt.records.Claim(s.member.id, p.name, process)
	p.log.Debug("spare worker ready", "worker", s.member.id, "pid", process.PID)
	p.offerSpare(s, worker)
	err = p.watchSpare(ctx, s)
	stillSpare := func() bool { return s.member.state == poolstatus.WorkerSpare && !IsDone(s.taken) }
	if !p.withdrawIf(s.member, poolstatus.WorkerStopping, stillSpare) {
		return nil // its seat answers for it from now on
	}
	if err != nil {
		p.spareFailed(s, poolstatus.EventWorkerDied, err)
	}
	if err := p.awaitStop(hostCtx, s.member, worker); err != nil {
		return err
	}
	p.markDead(s.member)
	rt.records.Release(s.member.id)
	return nil
}

// launchSpare starts a worker outside of the pool's batches, so that no seat waits for a spare worker.
func (p *Pool) launchSpare(ctx context.Context, s *spare, rt *Runtime) (driver.Worker, error) {
	if err := rt.launches.Enter(ctx, p.launchLine); err != nil {
		return nil, err
	}
	defer rt.launches.Leave()
	return p.start(ctx, s.member, rt)
}

// offerSpare lets seats take the worker.
func (p *Pool) offerSpare(s *spare, worker driver.Worker) {
	d := worker.Description()
	p.mu.Lock()
	defer p.mu.Unlock()
	s.worker = worker
	s.member.startedWorker.Store(&worker)
	s.member.process = d.Process
	s.member.slots = min(max(d.Slots, 1), maxSlots)
	s.member.transition(poolstatus.WorkerSpare)
}

// takeSpare gives a seat a spare worker; nil: there is none. The pool no longer lists it then.
func (p *Pool) takeSpare(seat int) *spare {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.spares, func(s *spare) bool {
		return s.member.state == poolstatus.WorkerSpare && !IsDone(s.worker.Done()) && p.isCurrent(s)
	})
	if i < 0 {
		return nil
	}
	s := p.spares[i]
	p.spares = slices.Delete(p.spares, i, i+1)
	s.member.seat = seat
	close(s.taken)
	return s
}

func (p *Pool) unlistSpare(s *spare) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spares = slices.DeleteFunc(p.spares, func(o *spare) bool { return o == s })
}

// watchSpare returns when a seat has taken the worker or ctx ends, and with an error when the
// worker has died or hangs.
func (p *Pool) watchSpare(ctx context.Context, s *spare) error {
	for missed := 0; ; {
		conf := p.Config().Heartbeat
		every := conf.Interval
		if every < 0 {
			every = heartbeatOff
		}
		select {
		case <-s.taken:
			return nil
		case <-ctx.Done():
			return nil
		case <-s.worker.Done():
			return s.worker.Err()
		case <-time.After(every):
		}
		if conf.Interval < 0 || p.answers(ctx, s.member, conf.Timeout) {
			missed = 0
			continue
		}
		missed++
		if missed >= conf.MaxMissed {
			return errdefs.New(errdefs.WorkerHung, "the spare worker left %d probes unanswered, each for %s", missed, conf.Timeout)
		}
	}
}

// answers probes a worker that has nothing to do.
func (p *Pool) answers(ctx context.Context, m *Member, within time.Duration) bool {
	worker := m.started()
	if worker == nil {
		return true
	}
	probe, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	_, err := worker.Probe(probe)
	return err == nil || ctx.Err() != nil || errors.Is(err, driver.ErrPaused)
}

// spareFailed has the reconciler wait before it starts the next spare worker.
func (p *Pool) spareFailed(s *spare, what poolstatus.EventKind, err error) {
	p.log.Error("spare worker failed", "worker", s.member.id, "error", err)
	p.event.emit(what, s.member.id, errdefs.ReasonOf(err), "spare worker: "+err.Error())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spareFaults++
}

// noteSpareFaults delays the next start of a spare worker after each that failed.
func (rec *reconciler) noteSpareFaults(now time.Time) {
	p := rec.pool
	p.mu.Lock()
	failed := p.spareFaults
	p.spareFaults = 0
	p.mu.Unlock()
	if failed == 0 {
		return
	}
	if now.Sub(rec.spares.resume) > forgetFaults {
		rec.spares.backoff = backoff{}
	}
	rec.spares.backoff.FailedToStart()
	rec.spares.resume = now.Add(rec.spares.backoff.Delay())
}

// forgetFaults is the time without a further failure after which the failures of spare workers are forgotten.
const forgetFaults = time.Minute
