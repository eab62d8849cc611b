package backend

import (
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/deploying"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/stats"
)

// Status is how a host is, as `status` shows it.
type Status struct {
	Node         string             `json:"node" doc:"the host's name, from the knob node"`
	PID          int                `json:"pid" doc:"process id of the host"`
	Version      string             `json:"version" doc:"version of the program"`
	State        string             `json:"state" doc:"starting, ready, draining or stopped"`
	StartedAt    time.Time          `json:"started_at" doc:"when the host started"`
	Uptime       float64            `json:"uptime" doc:"seconds since then"`
	DataDir      string             `json:"data_dir" doc:"the data directory; empty: the host has none"`
	SessionCount int                `json:"session_count" doc:"open sessions that this host owns"`
	Refused      map[string]uint64  `json:"refused" doc:"failed calls that never reached a pool, and failed calls of host tools, by reason"`
	Warnings     []string           `json:"warnings,omitempty" doc:"problems that need an operator, one sentence each; absent if there are none"`
	Cluster      *ClusterSummary    `json:"cluster,omitempty" doc:"absent if the host is the only node"`
	Deployed     *deploying.Summary `json:"deployed,omitempty" doc:"absent if nothing was ever deployed"`
	Pools        []PoolStatus       `json:"pools" doc:"the pools, in the order of the configuration"`
}

// ClusterSummary is the cluster that a host is a node of, in short.
type ClusterSummary struct {
	State   string `json:"state" doc:"as in snakepit cluster status"`
	Summary string `json:"summary" doc:"the state as a sentence"`
	Leader  string `json:"leader" doc:"id of the leading node; empty if no leader is known"`
}

// PoolStatus is how a pool is.
type PoolStatus struct {
	Name           string            `json:"name" doc:"the pool's name"`
	Adapter        string            `json:"adapter" doc:"the code that has its tools"`
	Size           int               `json:"size" doc:"workers that the pool should have now"`
	MinSize        int               `json:"min_size" doc:"lower bound of size"`
	MaxSize        int               `json:"max_size" doc:"upper bound of size; it equals min_size if the size is fixed"`
	Ready          int               `json:"ready" doc:"workers that can take calls"`
	Starting       int               `json:"starting" doc:"workers that are starting"`
	Spare          int               `json:"spare" doc:"started workers that stand by, to take the place of those that die"`
	Draining       int               `json:"draining" doc:"workers that finish their calls and then stop"`
	Busy           int               `json:"busy" doc:"slots in use"`
	Slots          int               `json:"slots" doc:"slots of all ready workers"`
	Queued         int               `json:"queued" doc:"calls that wait"`
	Received       uint64            `json:"received" doc:"calls that arrived"`
	Open           uint64            `json:"open" doc:"calls without an answer so far"`
	Calls          uint64            `json:"calls" doc:"calls that were started on a worker, each counted once"`
	OK             uint64            `json:"ok" doc:"calls that returned a result"`
	Errors         map[string]uint64 `json:"errors" doc:"failed calls by reason, including those that never reached a worker"`
	Rejected       uint64            `json:"rejected" doc:"calls that were refused with queue_full"`
	Retried        uint64            `json:"retried" doc:"attempts after a call's first one"`
	QueueTime      Times             `json:"queue_time" doc:"time from a call's arrival to its start, or until it gave up waiting"`
	RunTime        Times             `json:"run_time" doc:"time from a call's first start to its answer"`
	BytesIn        uint64            `json:"bytes_in" doc:"bytes of arguments and chunks from callers"`
	BytesOut       uint64            `json:"bytes_out" doc:"bytes of results and chunks to callers"`
	Replaced       uint64            `json:"replaced" doc:"workers that were started in place of one that died or couldn't start"`
	Recycled       map[string]uint64 `json:"recycled" doc:"planned replacements of workers, counted by cause: age, calls, memory or reload"`
	Breaker        BreakerStatus     `json:"breaker" doc:"the circuit breaker"`
	LastStartError string            `json:"last_start_error,omitempty" doc:"why the newest worker couldn't start; absent if it could"`
	Sandbox        string            `json:"sandbox,omitempty" doc:"the weakest level of the sandbox among its ready workers, landlock or namespaces; absent if there is none"`
	Overrides      map[string]string `json:"overrides" doc:"the values from snakepit pools set that are in effect on this host, by the knob's name"`
	Events         []Event           `json:"events,omitempty" doc:"the latest 64 events, oldest first; only in snakepit pools"`
}

// Times is how long things took, in seconds.
type Times struct {
	Count uint64  `json:"count" doc:"calls measured"`
	Mean  float64 `json:"mean" doc:"in seconds"`
	P50   float64 `json:"p50" doc:"seconds; half of the calls took at most this"`
	P90   float64 `json:"p90" doc:"seconds; 90 % took at most this"`
	P99   float64 `json:"p99" doc:"seconds; 99 % took at most this"`
	Max   float64 `json:"max" doc:"in seconds"`

	Histogram stats.Histogram `json:"-"`
}

// NewTimes sums a histogram up.
func NewTimes(h stats.Histogram) Times {
	return Times{
		Count: h.Count(), Mean: Seconds(h.Mean()), P50: Seconds(h.Quantile(0.5)), P90: Seconds(h.Quantile(0.9)),
		P99: Seconds(h.Quantile(0.99)), Max: Seconds(h.Max), Histogram: h,
	}
}

// Seconds returns d in seconds, cut to whole microseconds. The histograms are no finer.
func Seconds(d time.Duration) float64 { return d.Truncate(time.Microsecond).Seconds() }

// BreakerStatus is how a pool's circuit breaker stands.
type BreakerStatus struct {
	State    string    `json:"state" doc:"closed (calls pass), open (calls fail with circuit_open) or half_open (a few calls pass)"`
	Failures int       `json:"failures" doc:"crashes in a row"`
	RetryAt  time.Time `json:"retry_at,omitzero" doc:"when an open breaker lets calls pass again"`
}

// Event is something that happened to a pool.
type Event struct {
	At     time.Time `json:"at" doc:"when it happened"`
	Kind   string    `json:"kind" doc:"worker_ready, worker_died, worker_killed, worker_hung, worker_tainted, worker_recycled, start_failed, pool_grown, pool_shrunk, pool_reloaded, reload_failed, queue_full, call_retried, breaker_opened, breaker_half_open or breaker_closed"`
	Worker string    `json:"worker,omitempty" doc:"id of the worker"`
	Reason string    `json:"reason,omitempty" doc:"the error's reason or the cause"`
	Detail string    `json:"detail,omitempty" doc:"more about it, as text"`
}

// WorkerStatus is how a worker is, as `workers` shows it.
type WorkerStatus struct {
	ID           string            `json:"id" doc:"the worker's id; ids are never reused"`
	Pool         string            `json:"pool" doc:"its pool"`
	Node         string            `json:"node" doc:"name of its host"`
	PID          int               `json:"pid,omitempty" doc:"process id; absent while the worker starts"`
	State        string            `json:"state" doc:"starting, spare, ready, draining, stopping or dead"`
	Slots        int               `json:"slots" doc:"calls that it can run at once"`
	Busy         int               `json:"busy" doc:"slots in use"`
	Calls        uint64            `json:"calls" doc:"calls started on this worker; a retried call counts at each worker"`
	Errors       uint64            `json:"errors" doc:"calls that ended with an error"`
	LastError    string            `json:"last_error,omitempty" doc:"reason of the latest error"`
	RunTime      float64           `json:"run_time" doc:"total seconds for which its finished calls used a slot"`
	SessionCount int               `json:"session_count" doc:"sessions that have their home here"`
	RSSBytes     uint64            `json:"rss_bytes" doc:"resident memory; 0: unknown"`
	Devices      []string          `json:"devices" doc:"GPUs assigned to this worker, whole or in part"`
	Runtime      string            `json:"runtime,omitempty" doc:"its language and version"`
	SDK          string            `json:"sdk,omitempty" doc:"version of its SDK"`
	Executable   string            `json:"executable,omitempty" doc:"the interpreter or program that it was started with"`
	NotForked    string            `json:"not_forked,omitempty" doc:"why it was executed although its pool has start: fork, and what to do"`
	Sandbox      string            `json:"sandbox,omitempty" doc:"the level of its sandbox as the host has found it, landlock or namespaces; absent if it has none"`
	DeviceBytes  map[string]uint64 `json:"device_bytes,omitempty" doc:"its memory on each of NVIDIA's GPUs, with that of its child processes"`
	Keys         []string          `json:"keys,omitempty" doc:"the keyed resources that the host expects it to have, such as model(acme): up to 32 of each resource, the latest used first; only for the role operate"`
	StartedAt    time.Time         `json:"started_at" doc:"when it started"`
	Age          float64           `json:"age" doc:"seconds since then"`
}

// SessionStatus is how a session is, as `sessions` shows it.
type SessionStatus struct {
	ID        string    `json:"id" doc:"the session's id"`
	Pool      string    `json:"pool" doc:"its pool"`
	Node      string    `json:"node" doc:"name of the node that owns it; its id if two nodes have the same name"`
	Worker    string    `json:"worker" doc:"the worker that is its home; empty: none yet"`
	Epoch     uint64    `json:"epoch" doc:"a counter that grows each time the session gets another worker"`
	OpenedAt  time.Time `json:"opened_at" doc:"when it was opened"`
	ExpiresAt time.Time `json:"expires_at,omitzero" doc:"when it expires unless it's used; absent if it never expires, or if another node owns it"`
	Away      bool      `json:"away,omitzero" doc:"true: another node owns it"`

	Memory *SessionMemory `json:"memory,omitempty" doc:"its memory, ctx.session.memory in Python; absent if it has never used that"`

	HookDataLost bool `json:"hook_data_lost,omitzero" doc:"true: it has lost what its hooks keep, and nobody has accepted that loss yet"`
}

// ReadyText is "2/3 (1..4), 1 starting".
func (p PoolStatus) ReadyText() string {
	text := fmt.Sprintf("%d/%d", p.Ready, p.Size)
	if p.MinSize != p.MaxSize {
		text += fmt.Sprintf(" (%d..%d)", p.MinSize, p.MaxSize)
	}
	if p.Starting > 0 {
		text += fmt.Sprintf(", %d starting", p.Starting)
	}
	if p.Spare > 0 {
		text += fmt.Sprintf(", %d spare", p.Spare)
	}
	if p.Draining > 0 {
		text += fmt.Sprintf(", %d draining", p.Draining)
	}
	return text
}

// Text is the breaker's state, and how long it stays open.
func (b BreakerStatus) Text(now time.Time) string {
	if b.State == "open" && !b.RetryAt.IsZero() {
		return "open for " + output.Span(b.RetryAt.Sub(now).Seconds())
	}
	return b.State
}

func poolOf(p poolstatus.Pool) PoolStatus {
	out := PoolStatus{
		Name: p.Name, Adapter: p.Adapter, Size: p.Size, MinSize: p.MinSize, MaxSize: p.MaxSize,
		Ready: p.Ready, Starting: p.Starting, Spare: p.Spare, Draining: p.Draining, Busy: p.Busy, Slots: p.Slots, Queued: p.Queued,
		Received: p.Received, Open: p.Open, Calls: p.Calls, OK: p.OK, Errors: byName(p.Errors), Rejected: p.Rejected, Retried: p.Retried,
		QueueTime: NewTimes(p.QueueTime), RunTime: NewTimes(p.RunTime), BytesIn: p.BytesIn, BytesOut: p.BytesOut,
		Replaced: p.Replaced, Recycled: byName(p.Recycled), LastStartError: p.LastStartError, Sandbox: p.Sandbox,
		Breaker: BreakerStatus{State: string(p.Breaker.State), Failures: p.Breaker.Failures, RetryAt: p.Breaker.RetryAt},
	}
	for _, e := range p.Events {
		out.Events = append(out.Events, Event{
			At: e.At, Kind: string(e.Kind), Worker: string(e.Worker), Reason: string(e.Reason), Detail: e.Detail,
		})
	}
	return out
}

func workerOf(w poolstatus.Worker) WorkerStatus {
	return WorkerStatus{
		ID: string(w.ID), Pool: w.Pool, Node: w.Node, PID: w.Process.PID, State: string(w.State), Slots: w.Slots, Busy: w.Busy,
		Calls: w.Calls, Errors: w.Errors, LastError: string(w.LastError), RunTime: Seconds(w.RunTime), SessionCount: w.Sessions,
		RSSBytes: w.RSS, Devices: output.Filled(w.Devices), Runtime: w.Runtime, SDK: w.SDK, Executable: w.Executable, StartedAt: w.StartedAt,
		NotForked: w.NotForked, Sandbox: w.Sandbox, Keys: w.Keys, DeviceBytes: w.DeviceMemory,
	}
}

func sessionOf(s host.SessionStatus) SessionStatus {
	return SessionStatus{
		ID: string(s.ID), Pool: s.Pool, Node: s.Node, Worker: string(s.Home), Epoch: s.Epoch,
		OpenedAt: s.OpenedAt, ExpiresAt: s.ExpiresAt, Away: s.Away, Memory: sessionMemoryOf(s.Memory), HookDataLost: s.HookDataLost,
	}
}

func byName[K ~string](counts map[K]uint64) map[string]uint64 {
	out := make(map[string]uint64, len(counts))
	for name, n := range counts {
		out[string(name)] = n
	}
	return out
}
