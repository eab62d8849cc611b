package embed

import (
	"context"
	"iter"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Status is the state of a host.
type Status struct {
	Node      string
	State     string // starting, ready, draining or stopped
	StartedAt time.Time
	Pools     []PoolStatus // sorted by name
	Sessions  int          // in use on this host
	Jobs      int          // that wait or run on this host
}

// PoolStatus is the state of a pool. Each call counts once, however often it was tried, so Received is the sum of OK, Open
// and all of Errors. [Host.Metrics] has the times of calls, and [Host.Events] what has happened.
type PoolStatus struct {
	Name, Adapter string

	Size             int               // workers that it should have
	MinSize, MaxSize int               // between these Size follows the load
	Ready            int               // workers that can take calls
	Claimed          int               // those of them that belong to one session or call
	Starting         int               // workers that can't yet
	Spare            int               // started workers that stand by
	Draining         int               // workers that take no more calls and haven't ended
	Replaced         uint64            // workers that have followed a dead one
	Recycled         map[string]uint64 // workers that were replaced for their age, calls or memory, or by a reload
	LastStartError   string            // why the newest worker couldn't start; empty when it could

	Slots, Busy  int    // of ready workers; those that run a call
	Queued       int    // calls that wait
	Received, OK uint64 // all calls; those that ended with a result
	Open         uint64 // calls that have no answer yet
	Calls        uint64 // calls that were started on a worker
	Retried      uint64 // starts on a worker beyond each call's first
	Errors       map[errdefs.Reason]uint64
	Rejected     uint64 // of Errors, those with queue_full
}

// WorkerStatus is the state of a worker.
type WorkerStatus struct {
	ID, Pool, Node string
	Process        Process
	State          string // starting, spare, ready, draining, stopping or dead
	StartedAt      time.Time
	Slots, Busy    int
	Calls, Errors  uint64 // calls that were started on it; those of them that ended with an error
	LastError      errdefs.Reason
	Sessions       int      // whose home it is
	RSS            uint64   // resident memory in bytes; zero when it isn't known
	Devices        []string // the GPUs that are assigned to it, whole or in part

	Runtime, SDK, Executable string // its language's name and version, its SDK's version, and its interpreter's path
}

// Process is a process of the operating system.
type Process struct {
	PID       int
	StartTime uint64 // clock ticks since boot; zero where the system has none
}

// Status returns the state of the host and its pools.
func (h *Host) Status() Status {
	s := h.assembled.Status()
	return Status{Node: s.Node, State: string(s.State), StartedAt: s.StartedAt, Pools: convert(s.Pools, poolStatus), Sessions: s.Sessions, Jobs: s.Jobs}
}

func poolStatus(p poolstatus.Pool) PoolStatus {
	recycled := map[string]uint64{}
	for cause, count := range p.Recycled {
		recycled[string(cause)] = count
	}
	return PoolStatus{
		Name: p.Name, Adapter: p.Adapter, Size: p.Size, MinSize: p.MinSize, MaxSize: p.MaxSize,
		Ready: p.Ready, Claimed: p.Claimed, Starting: p.Starting, Spare: p.Spare, Draining: p.Draining,
		Replaced: p.Replaced, Recycled: recycled, LastStartError: p.LastStartError, Slots: p.Slots, Busy: p.Busy, Queued: p.Queued,
		Received: p.Received, OK: p.OK, Open: p.Open, Calls: p.Calls, Retried: p.Retried, Errors: p.Errors, Rejected: p.Rejected,
	}
}

// Workers lists the workers of a pool; those of all pools if pool is empty.
func (h *Host) Workers(pool string) []WorkerStatus {
	return convert(h.assembled.Workers(pool), workerStatus)
}

func workerStatus(w poolstatus.Worker) WorkerStatus {
	return WorkerStatus{
		ID: string(w.ID), Pool: w.Pool, Node: w.Node, Process: Process(w.Process), State: string(w.State), StartedAt: w.StartedAt,
		Slots: w.Slots, Busy: w.Busy, Calls: w.Calls, Errors: w.Errors, LastError: w.LastError, Sessions: w.Sessions, RSS: w.RSS, Devices: w.Devices,
		Runtime: w.Runtime, SDK: w.SDK, Executable: w.Executable,
	}
}

// Health fails unless a part of the host can serve now. It blocks for less than a second.
//
//   - "pools/NAME": that pool has a worker that isn't hung. "pools": every pool has one.
//   - "sessions": the host may run calls of sessions, which takes a majority of its cluster.
//   - "": all of these.
//   - "live": the engine answers, also while it starts or drains.
//
// Errors: no_workers, worker_hung, circuit_open, no_quorum, draining; pool_not_found for an unknown
// part.
func (h *Host) Health(ctx context.Context, part string) error { return h.assembled.Health(ctx, part) }

// Quorum reports whether this host knows its sessions. It's false only for a node that
// hasn't reached a majority since it started. Such a node serves calls without a
// session, and all calls once it reaches one.
func (h *Host) Quorum() bool { return h.assembled.Quorum() }

// Warnings lists what an operator should see to, one sentence each: a data disk that is full or
// almost full, or refuses to write, tokens that may differ from the cluster's, checkpoints with too few copies,
// limits of sessions that are near, replaced workers that stay for their sessions,
// stored jobs that wait or are paused, backups that fail, pools that can't fork, have too old an SDK or refuse calls, nodes that can't run the deployed version, and the build of an
// environment that a reload or an upgrade waits for. It reads no file.
func (h *Host) Warnings() []string { return h.assembled.Warnings() }

// Events yields the events that the host remembers, oldest first, and then new ones as they
// happen. A slow reader holds nothing up: it gets events.Missed. The sequence ends with an error:
// that of ctx, or draining after the last event of a host that has ended.
func (h *Host) Events(ctx context.Context) iter.Seq2[events.Event, error] {
	return h.assembled.Events(ctx)
}

// Metrics returns the metrics of the host and its adapters, for a program's own Prometheus registry.
func (h *Host) Metrics() prometheus.Collector { return h.assembled.Metrics() }

func convert[From, To any](all []From, one func(From) To) []To {
	converted := make([]To, len(all))
	for i := range all {
		converted[i] = one(all[i])
	}
	return converted
}
