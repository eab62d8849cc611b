package procrecords

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// ReadRetry is how soon a registry without a majority is asked again.
	ReadRetry = 250 * time.Millisecond

	writeRetry   = 2 * time.Second // how soon a write is repeated that has lacked a majority
	writeTimeout = 5 * time.Second // for one record
	flushTimeout = 2 * time.Second // for what is left when the host ends
	maxPending   = 65_536
)

// Records writes to the registry which processes the workers are.
type Records struct {
	registry registry.Registry
	node     string
	machine  driver.MachineID
	log      hclog.Logger
	changed  chan struct{} // has room for one token: there are pending changes

	mu      sync.Mutex // guards all below
	pending map[driver.WorkerID]change
}

// change is a claim of record. If record is nil, the change is a release.
type change struct {
	record *driver.ProcessRecord
}

// New makes the records of a host.
func New(r registry.Registry, node string, machine driver.MachineID, log hclog.Logger) *Records {
	return &Records{
		registry: r,
		node:     node,
		machine:  machine,
		log:      log,
		changed:  make(chan struct{}, 1),
		pending:  map[driver.WorkerID]change{},
	}
}

// Claim notes a worker that has entered service. It doesn't block.
func (r *Records) Claim(worker driver.WorkerID, pool string, process driver.Process) {
	r.note(worker, change{&driver.ProcessRecord{Worker: worker, Pool: pool, Node: r.node, Process: process, Machine: r.machine}})
}

// Release notes that a worker's process is gone. It doesn't block. The release is written even if this host
// never wrote the claim, since an earlier start of this host may have claimed the worker.
func (r *Records) Release(worker driver.WorkerID) {
	r.note(worker, change{})
}

func (r *Records) note(worker driver.WorkerID, c change) {
	r.mu.Lock()
	_, known := r.pending[worker]
	full := !known && len(r.pending) >= maxPending
	if !full {
		r.pending[worker] = c
	}
	r.mu.Unlock()
	if full {
		r.log.Error("process isn't recorded: too many wait for the registry", "worker", worker, "waiting", maxPending)
		return
	}
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// Run writes changes as they come, until ctx ends. A change that the registry refuses is written again with
// the next change. If only a majority was missing, the change is written again after writeRetry. reattached
// are the workers of an earlier host that have a seat here.
func (r *Records) Run(ctx context.Context, reattached []driver.WorkerID) {
	for errdefs.ReasonOf(r.releaseEarlier(ctx, reattached)) == errdefs.NoQuorum {
		select {
		case <-time.After(ReadRetry):
		case <-ctx.Done():
			return
		}
	}
	var again <-chan time.Time
	for {
		select {
		case <-r.changed:
		case <-again:
		case <-ctx.Done():
			return
		}
		again = nil
		if r.writeAll(ctx) {
			again = time.After(writeRetry)
		}
	}
}

// lacksMajority reports whether a write failed, or has had no answer in time, because the
// registry had no majority. The same write may succeed later, and does no harm if it was
// made already.
func lacksMajority(err error) bool {
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest would fail again
	case errdefs.NoQuorum, errdefs.OutcomeUnknown, errdefs.Deadline:
		return true
	}
	return false
}

// releaseEarlier releases the records of this host's earlier starts, except those of reattached workers. The
// processes of the released records are dead, or their launcher ends them. Run calls releaseEarlier before it
// writes the first claim.
func (r *Records) releaseEarlier(ctx context.Context, reattached []driver.WorkerID) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	list, err := r.registry.Processes(ctx)
	if err != nil {
		if errdefs.ReasonOf(err) != errdefs.NoQuorum {
			r.log.Warn("records of the last host's processes can't be read", "error", err)
		}
		return err
	}
	for _, p := range list {
		if r.own(p) && !slices.Contains(reattached, p.Worker) {
			r.Release(p.Worker)
		}
	}
	return nil
}

// own reports whether a record is of an earlier start of this host. In a registry of several
// nodes the node's id decides, since two nodes may have one name.
func (r *Records) own(p driver.ProcessRecord) bool {
	if self, _ := r.registry.Self(); self.Node != "" && p.Owner.Node != "" {
		return p.Owner.Node == self.Node
	}
	return p.Node == r.node
}

// Flush writes what is left when the last worker is gone. It gives up after flushTimeout.
func (r *Records) Flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
	defer cancel()
	r.writeAll(ctx)
}

// writeAll writes the pending changes. A refused change doesn't hold up the others. writeAll stops early if
// ctx has ended, or if the registry lacks a majority, which lacking then reports.
func (r *Records) writeAll(ctx context.Context) (lacking bool) {
	batch := r.take()
	for worker, c := range batch {
		err := r.write(ctx, worker, c)
		if err == nil {
			delete(batch, worker)
			continue
		}
		r.log.Warn("process isn't recorded", "worker", worker, "pending", len(batch), "error", err)
		lacking = lacksMajority(err)
		if lacking || ctx.Err() != nil {
			break
		}
	}
	r.putBack(batch)
	return lacking
}

func (r *Records) write(ctx context.Context, worker driver.WorkerID, c change) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if c.record == nil {
		return r.registry.ReleaseProcess(ctx, worker)
	}
	_, err := r.registry.ClaimProcess(ctx, *c.record)
	return err
}

func (r *Records) take() map[driver.WorkerID]change {
	r.mu.Lock()
	defer r.mu.Unlock()
	batch := r.pending
	r.pending = map[driver.WorkerID]change{}
	return batch
}

// putBack keeps each change that couldn't be written, unless its worker has a newer change.
func (r *Records) putBack(batch map[driver.WorkerID]change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for worker, c := range batch {
		if _, newer := r.pending[worker]; !newer {
			r.pending[worker] = c
		}
	}
}
