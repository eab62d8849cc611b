package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// DrainWorker replaces a worker. A new worker is started first. Then the old worker gets no more
// calls, finishes its running calls, and is stopped. It blocks until the worker is gone.
// When ctx ends first, the replacement goes on. Errors: worker_not_found; conflict when the
// worker is being replaced or has never been ready, or when as many workers as the pool
// should have are draining already, or when the worker stays since a save hook has failed; start_failed when the new worker can't start, in which
// case the old worker goes on; draining.
func (h *Host) DrainWorker(ctx context.Context, id driver.WorkerID) error {
	m := h.pools.Member(id)
	if m == nil {
		return workerNotFound(id)
	}
	if err := m.Pool().Replace(ctx, h.life.Stopped(), m); err != nil {
		return h.atWorker(err, m)
	}
	if err := m.Pool().WhyStays(m); err != nil {
		return h.atWorker(err, m)
	}
	return nil
}

// KillWorker ends a worker at once, with its calls; its seat gets another worker. Errors:
// worker_not_found; conflict when the worker isn't in service.
func (h *Host) KillWorker(_ context.Context, id driver.WorkerID) error {
	m := h.pools.Member(id)
	if m == nil {
		return workerNotFound(id)
	}
	if !m.Pool().Kill(m, errdefs.New(errdefs.WorkerCrashed, "an operator killed the worker")) {
		return h.atWorker(errdefs.New(errdefs.Conflict, "the worker isn't in service"), m)
	}
	return nil
}

// Stacks tells what a worker's threads do, once or sampled for up to 5 s. Errors: worker_not_found;
// conflict when the worker isn't in service; those of driver.Supervised.Stacks.
func (h *Host) Stacks(ctx context.Context, id driver.WorkerID, sample time.Duration) ([]driver.Stack, error) {
	m := h.pools.Member(id)
	if m == nil {
		return nil, workerNotFound(id)
	}
	worker := m.Worker()
	if worker == nil {
		return nil, h.atWorker(errdefs.New(errdefs.Conflict, "the worker isn't in service"), m)
	}
	all, err := worker.Stacks(ctx, min(sample, 5*time.Second))
	if err != nil {
		return nil, h.atWorker(err, m)
	}
	return all, nil
}

// atWorker adds the worker to an error.
func (h *Host) atWorker(err error, m *pool.Member) error {
	return errdefs.Locate(err, errdefs.Where{Node: h.cfg.Node, Pool: m.Pool().Name(), Worker: string(m.ID())})
}

func workerNotFound(id driver.WorkerID) error {
	return errdefs.New(errdefs.WorkerNotFound, "no worker %q", names.Cut(string(id)))
}
