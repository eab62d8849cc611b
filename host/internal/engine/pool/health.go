package pool

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// checkPatience is how long an idle worker may take to answer, and a cancelled call to stop,
	// before Check takes the worker for hung.
	checkPatience = 700 * time.Millisecond
	// checkHeadStart is how long one worker is asked alone, so that a large pool isn't woken.
	checkHeadStart = 50 * time.Millisecond
)

// Check fails unless the pool has a worker that serves. It blocks for checkPatience at most, and
// kills no worker. A call within its deadline counts as service, because a tool may hold the
// interpreter's lock for long. A pool that has shrunk to zero is well while its workers can start.
//
// Errors: circuit_open, no_workers, worker_hung.
func (p *Pool) Check(ctx context.Context) error {
	_, err, _ := p.checks.Do("", func() (any, error) { return nil, p.check(context.WithoutCancel(ctx)) })
	return err
}

func (p *Pool) check(ctx context.Context) error {
	if time.Now().Before(p.breaker.Status().RetryAt) { // after RetryAt, only calls can close the breaker
		return errdefs.New(errdefs.CircuitOpen, "the circuit breaker is open")
	}
	if p.missingPathError() != nil {
		return errdefs.New(errdefs.NoWorkers, "a path of sandbox_read is gone")
	}
	s := p.startState()
	if p.Config().Settings.PerSession && s.err != nil && !p.MayServe() {
		return errdefs.New(errdefs.NoWorkers, "no worker starts for a further session")
	}
	if p.Config().Settings.Sandbox != "" && s.err != nil && !p.MayServe() {
		return errdefs.New(errdefs.NoWorkers, "no worker starts in the sandbox")
	}
	if s.ready == 0 {
		scale := p.Config().Scale
		mayBeEmpty := (scale.Max > 0 && scale.Min == 0) || p.Config().Settings.PerSession
		if mayBeEmpty && s.everReady && s.err == nil {
			return nil
		}
		return errdefs.New(errdefs.NoWorkers, "no worker is ready")
	}
	if working, others := p.findWorking(); working || anyAnswers(ctx, others) {
		return nil
	}
	if working, _ := p.findWorking(); working { // a call has begun since, and has held the answer up
		return nil
	}
	return errdefs.New(errdefs.WorkerHung, "every worker is stopped, doesn't answer, or goes on with cancelled calls")
}

// findWorking reports whether a worker runs a call that is still wanted. Otherwise it lists the
// workers that have a free slot.
func (p *Pool) findWorking() (working bool, free []driver.Supervised) {
	for m, worker := range p.workersInService() {
		if worker.Frozen() {
			continue
		}
		wanted, hasRoom := p.slotUse(m)
		if wanted {
			return true, nil
		}
		if hasRoom {
			free = append(free, worker)
		}
	}
	return false, free
}

func (p *Pool) slotUse(m *Member) (wanted, hasRoom bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.state != poolstatus.WorkerReady {
		return false, false
	}
	for l := m.running.Head; l != nil && !wanted; l = l.Next() {
		at := l.Value.cancelledAt.Load()
		wanted = at == nil || time.Since(*at) < checkPatience
	}
	return wanted, m.busy < m.slots
}

func anyAnswers(ctx context.Context, workers []driver.Supervised) bool {
	ctx, cancel := context.WithTimeout(ctx, checkPatience)
	defer cancel()
	var probes sync.WaitGroup
	answers := make(chan struct{}, len(workers))
	for i, w := range workers {
		if i == 1 && !Sleep(ctx, checkHeadStart) {
			break
		}
		probes.Go(func() {
			if _, err := w.Probe(ctx); err == nil {
				answers <- struct{}{}
				cancel()
			}
		})
	}
	probes.Wait()
	return len(answers) > 0
}
