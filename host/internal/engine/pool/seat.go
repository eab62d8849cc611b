package pool

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/procrecords"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Runtime is what all seats of a host share.
type Runtime struct {
	NewID   func(pool string) driver.WorkerID
	Leaving func() bool // reports whether the workers are to outlive the host

	launcher driver.Launcher
	serve    driver.ToolServer
	records  *procrecords.Records
	launches *launchLimit
}

// NewRuntime launches at most limit workers at once. serve answers the calls that they
// make to the host.
func NewRuntime(launcher driver.Launcher, serve driver.ToolServer, r *procrecords.Records, limit int) *Runtime {
	return &Runtime{launcher: launcher, serve: serve, records: r, launches: newLaunchLimit(limit)}
}

// seat is a place for one worker at a time. It outlives its workers.
type seat struct {
	number     int
	end        context.CancelFunc // ends the seat: its worker is drained and stopped, and no other follows
	reattached *Member            // the worker of an earlier host that the seat begins with; nil: none
	adopted    bool               // no other worker follows the reattached worker
	since      time.Time          // when an adopted worker was seated
	isClaimed  bool               // it's in reconciler.claimed, or was; only the reconciler uses this field
	replaces   *seat              // its first worker replaces that seat's; nil once that worker is launched
	isOptional bool               // nothing requires the end of the worker that it replaces
	oldIsGone  chan struct{}      // closed in a swap, when the replaced worker has ended

	// The pool's mutex guards these. The reconciler alone sets the first two, before it
	// calls end.
	retired bool
	grace   time.Duration // how long the calls of its worker may go on
	member  *Member
	fault   error // why its latest worker died or couldn't start; nil: it did neither by itself
	vacant  bool  // retired, claimed or set aside, and its last worker is gone

	isWithheld bool // no call may claim a worker in it any more
	isAside    bool // its worker has an old sandbox, and stays only for its sessions; the reconciler alone sets it
}

// keep has a worker in the seat until seatCtx ends, which is a child of hostCtx. It goes
// on with the reattached worker or launches one, waits for its death, and launches the
// next one after a backoff. If seatCtx ends before hostCtx, the last worker is drained.
//
// It returns once that worker is gone. An error says that the worker couldn't be stopped.
func (p *Pool) keep(hostCtx, seatCtx context.Context, s *seat, rt *Runtime) error {
	defer p.vacate(hostCtx, s)
	var b backoff
	if s.reattached != nil {
		if err := p.reattach(hostCtx, seatCtx, s, rt); err != nil {
			return err
		}
		if s.adopted || p.isLastIn(s, s.reattached) {
			return nil
		}
		Sleep(seatCtx, p.taintDelay(s.reattached))
	}
	for seatCtx.Err() == nil {
		m, worker, err := p.nextWorker(seatCtx, s, rt)
		if err != nil {
			p.startFailed(seatCtx, s, m, err)
			b.FailedToStart()
		} else {
			p.markExclusive(s, m)
			p.markReady(m, worker)
			if err := p.supervise(hostCtx, seatCtx, s, worker, rt); err != nil {
				return err
			}
			switch {
			case p.isLastIn(s, m):
				return nil
			case m.served.Load():
				b.Served()
			case m.blameless.Load() && !rt.Leaving(): // the next host starts its own
				continue // without a backoff
			default:
				b.Died(time.Since(m.launched))
			}
		}
		Sleep(seatCtx, max(b.Delay(), p.taintDelay(m)))
	}
	return nil
}

// isLastIn reports whether no other worker follows m in its seat.
func (p *Pool) isLastIn(s *seat, m *Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.claim != nil || s.isAside
}

// nextWorker puts a spare worker into the seat. If there is none it starts one there.
func (p *Pool) nextWorker(seatCtx context.Context, s *seat, rt *Runtime) (*Member, driver.Worker, error) {
	old := s.replaces
	s.replaces = nil
	if sp := p.takeSpare(s.number); sp != nil {
		p.occupy(s, sp.member)
		return sp.member, sp.worker, nil
	}
	m := newMember(p, s.number, rt.NewID(p.name))
	p.occupy(s, m)
	worker, err := p.launchAfter(seatCtx, old, s, m, rt)
	return m, worker, err
}

// occupy puts a new worker into the seat.
func (p *Pool) occupy(s *seat, m *Member) {
	p.sit(m)
	p.mu.Lock()
	defer p.mu.Unlock()
	s.member = m
}

// sit lists a member by its seat, in place of the dead one before it.
func (p *Pool) sit(m *Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i, taken := p.indexOf(m.seat)
	if taken {
		p.replaced++
		p.members[i] = m
		return
	}
	p.members = slices.Insert(p.members, i, m)
}

func (p *Pool) indexOf(seat int) (int, bool) {
	return slices.BinarySearchFunc(p.members, seat, func(m *Member, n int) int { return cmp.Compare(m.seat, n) })
}

// vacate takes an ended seat off the list. When the host ends it stays listed, so that the
// status shows what has become of its worker.
func (p *Pool) vacate(hostCtx context.Context, s *seat) {
	p.mu.Lock()
	s.vacant = true
	if i, there := p.indexOf(s.number); there && hostCtx.Err() == nil {
		p.members = slices.Delete(p.members, i, i+1)
	}
	p.mu.Unlock()
	p.wakeReconciler()
}

// launch starts a worker when the pool's batches and the host's limit let it.
func (p *Pool) launch(ctx context.Context, m *Member, rt *Runtime) (driver.Worker, error) {
	if err := p.batches.Enter(ctx, p.batch); err != nil {
		return nil, err
	}
	defer p.batches.Leave()
	if err := rt.launches.Enter(ctx, p.launchLine); err != nil {
		return nil, err
	}
	defer rt.launches.Leave()
	return p.start(ctx, m, rt)
}

// start starts a worker at once.
func (p *Pool) start(ctx context.Context, m *Member, rt *Runtime) (driver.Worker, error) {
	timeout := p.Config().StartTimeout
	if p.Config().Settings.Fork {
		// The launcher keeps the time. A worker that can't be forked imports the adapter once more.
		timeout = max(timeout, 2*timeout)
	}
	startCtx, cancel := driver.WithStartTimeout(ctx, timeout)
	defer cancel()
	before, err := p.lookAtReadPaths(startCtx)
	if err != nil {
		return nil, err
	}
	m.pathsVersion.Store(before.version)
	m.arrivedBefore.Store(p.arrived.Load())
	worker, err := rt.launcher.Launch(startCtx, p.spec(m), p.toolServer(rt, m))
	if err != nil {
		return nil, err
	}
	d := worker.Description()
	refusal := cmp.Or(checkToolNames(d.Tools), p.checkTargets(startCtx, m, d))
	if refusal == nil {
		return worker, nil
	}
	bounded, endStop := context.WithTimeout(context.WithoutCancel(ctx), p.Config().Settings.StopTimeout+KillWait)
	defer endStop()
	return nil, errors.Join(refusal, worker.Stop(bounded))
}

// checkToolNames fails for a tool under a reserved name.
func checkToolNames(tools []driver.Tool) error {
	for _, t := range tools {
		if driver.IsReserved(t.Name) {
			return errdefs.Wrap(errdefs.StartFailed, driver.ReservedToolName(t.Name), "the adapter offers what it may not")
		}
	}
	return nil
}

// batch is the size of a batch of starts, and the delay between two. If the newest worker
// couldn't start, the workers start one at a time until one succeeds. The others would
// most likely fail as well, at the expense of other pools.
func (p *Pool) batch() (int, time.Duration) {
	p.mu.Lock()
	failing := p.startErr != nil
	p.mu.Unlock()
	cfg := p.Config()
	size := cmp.Or(cfg.StartBatch, math.MaxInt)
	if failing {
		size = 1
	}
	return size, cfg.StartDelay
}

// toolServer answers the calls that m makes to the host. It's called after spec.
func (p *Pool) toolServer(rt *Runtime, m *Member) driver.ToolServer {
	if p.env.ToolServer != nil {
		return p.env.ToolServer(m.conf.Load())
	}
	return rt.serve
}

// spec says how m is started, and notes that in m.
func (p *Pool) spec(m *Member) driver.Spec {
	cfg := p.Config()
	m.conf.Store(cfg)
	return driver.Spec{
		Pool: p.name, Worker: m.id, Command: cfg.Command, Settings: cfg.Settings, Timeout: cfg.StartTimeout,
		Generation: p.generation.Load(),
	}
}

// startFailed records why a worker couldn't start. A launch that the end of its seat cut
// short says nothing about the adapter. The breaker counts a failed start only while no
// other worker serves.
func (p *Pool) startFailed(seatCtx context.Context, s *seat, m *Member, err error) {
	cut := seatCtx.Err() != nil
	if !cut && p.isUpsetStart(seatCtx, m) {
		p.log.Info("a start has failed while a path of sandbox_read was replaced", "worker", m.id, "error", err)
		cut = true
	}
	if !cut {
		err = p.asStartFailed(m, err)
		p.log.Error("worker could not start", "worker", m.id, "error", err)
		p.event.emit(poolstatus.EventStartFailed, m.id, errdefs.ReasonOf(err), err.Error())
	}
	p.mu.Lock()
	m.transition(poolstatus.WorkerDead)
	if !cut {
		p.startErr, s.fault = err, err
	}
	serving := p.ready > 0
	changed := p.renewChanged()
	p.mu.Unlock()
	close(changed)
	p.wakeReconciler()
	if !cut && !serving {
		p.breaker.StartFailed(time.Now(), err)
	}
}

// asStartFailed turns an error that doesn't say how to mend the start, such as a timeout,
// into start_failed.
func (p *Pool) asStartFailed(m *Member, err error) error {
	if !saysWhatToDo(errdefs.ReasonOf(err)) {
		if errdefs.FromContext(err) {
			err = errdefs.Wrap(errdefs.StartFailed, err, "the worker wasn't ready after %s", p.Config().StartTimeout)
		} else {
			err = errdefs.Wrap(errdefs.StartFailed, err, "the worker could not start")
		}
	}
	return errdefs.Locate(err, errdefs.Where{Node: p.env.Node, Pool: p.name, Worker: string(m.id)})
}

func saysWhatToDo(r errdefs.Reason) bool {
	return r == errdefs.StartFailed || r == errdefs.VersionMismatch || r == errdefs.DiskFull
}
