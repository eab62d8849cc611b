package telemetry

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// Type is a metric's type in Prometheus.
type Type string

// These are the types of metrics.
const (
	Counter   Type = "counter"
	Gauge     Type = "gauge"
	Histogram Type = "histogram"
)

// Metric is one entry of the catalogue.
type Metric struct {
	Name   string
	Type   Type
	Unit   string // as OpenTelemetry writes it; empty: none
	Labels []string
	Help   string

	read reader
}

// Group is a section of the docs, and a row of the dashboard.
type Group struct {
	Title   string
	Where   string // which hosts have these metrics
	Metrics []Metric
}

// Catalogue lists the host's own metrics.
func Catalogue() []Group {
	return []Group{
		{"Calls", "every host", callMetrics()},
		{"Pools", "every host", poolMetrics()},
		{"Host", "every host", hostMetrics()},
		{"Session memory", "every host", sessionMemoryMetrics()},
		{"Stored jobs", "a host that has a store of jobs, which the first job makes", jobMetrics()},
		{"Disk", "a host with a data directory", diskMetrics()},
		{"Cluster", "a node of a cluster", clusterMetrics()},
		{"GPUs", "a host whose workers use GPUs", gpuMetrics()},
	}
}

func callMetrics() []Metric {
	return []Metric{
		{
			Name: "snakepit_calls_total", Type: Counter, Unit: "{call}", Labels: []string{"pool", "tool", "reason"},
			Help: "Ended calls, on the node that ran them. The reason is ok, or the error's.",
			read: readCalls,
		},
		{
			Name: "snakepit_call_duration_seconds", Type: Histogram, Unit: "s", Labels: []string{"pool", "tool"},
			Help: "Time from a call's first start on a worker until its answer.",
			read: readCallDuration,
		},
		{
			Name: "snakepit_call_queue_duration_seconds", Type: Histogram, Unit: "s", Labels: []string{"pool"},
			Help: "Time that calls waited for a worker, including calls that never got one.",
			read: readQueueDuration,
		},
		{
			Name: "snakepit_calls_open", Type: Gauge, Unit: "{call}", Labels: []string{"pool"},
			Help: "Calls without an answer yet.",
			read: ofPools(func(p *poolstatus.Pool) uint64 { return p.Open }),
		},
		{
			Name: "snakepit_calls_queued", Type: Gauge, Unit: "{call}", Labels: []string{"pool"},
			Help: "Calls that wait for a slot.",
			read: ofPools(func(p *poolstatus.Pool) int { return p.Queued }),
		},
		{
			Name: "snakepit_call_retries_total", Type: Counter, Unit: "{call}", Labels: []string{"pool"},
			Help: "Further attempts of calls, after their first start on a worker.",
			read: ofPools(func(p *poolstatus.Pool) uint64 { return p.Retried }),
		},
		{
			Name: "snakepit_calls_refused_total", Type: Counter, Unit: "{call}", Labels: []string{"reason"},
			Help: "Calls that failed before they had a pool, and failed calls of host tools from Go.",
			read: readRefused,
		},
		{
			Name: "snakepit_io_bytes_total", Type: Counter, Unit: "By", Labels: []string{"pool", "direction"},
			Help: "Arguments, chunks and results: in from callers, out to them.",
			read: readBytes,
		},
	}
}

func poolMetrics() []Metric {
	return []Metric{
		{
			Name: "snakepit_pool_ready", Type: Gauge, Unit: "", Labels: []string{"pool"},
			Help: "1 while the pool passes its health check.",
			read: readHealthy,
		},
		{
			Name: "snakepit_pool_size", Type: Gauge, Unit: "{worker}", Labels: []string{"pool"},
			Help: "Workers that the pool should have.",
			read: ofPools(func(p *poolstatus.Pool) int { return p.Size }),
		},
		{
			Name: "snakepit_workers", Type: Gauge, Unit: "{worker}", Labels: []string{"pool", "state"},
			Help: "Workers that are starting, ready, spare or draining.",
			read: readWorkers,
		},
		{
			Name: "snakepit_slots", Type: Gauge, Unit: "{slot}", Labels: []string{"pool"},
			Help: "Calls that the ready workers can run at once.",
			read: ofPools(func(p *poolstatus.Pool) int { return p.Slots }),
		},
		{
			Name: "snakepit_slots_busy", Type: Gauge, Unit: "{slot}", Labels: []string{"pool"},
			Help: "Slots that run a call.",
			read: ofPools(func(p *poolstatus.Pool) int { return p.Busy }),
		},
		{
			Name: "snakepit_worker_replacements_total", Type: Counter, Unit: "{worker}", Labels: []string{"pool", "cause"},
			Help: "Workers that have replaced another worker. The cause is failure if that worker died or couldn't start, and otherwise age, calls, memory or reload.",
			read: readReplacements,
		},
		{
			Name: "snakepit_worker_memory_bytes", Type: Gauge, Unit: "By", Labels: []string{"pool"},
			Help: "Resident memory of all workers. Pages that forked workers share count for each.",
			read: readMemory,
		},
		{
			Name: "snakepit_worker_cpu_seconds_total", Type: Counter, Unit: "s", Labels: []string{"pool"},
			Help: "Processor time of all workers. A worker that has ended counts up to its last reading.",
			read: readCPU,
		},
		{
			Name: "snakepit_breaker_open", Type: Gauge, Unit: "", Labels: []string{"pool"},
			Help: "1 while the circuit breaker refuses all calls.",
			read: ofPools(func(p *poolstatus.Pool) int { return flag(time.Now().Before(p.Breaker.RetryAt)) }),
		},
	}
}

func hostMetrics() []Metric {
	return []Metric{
		{
			Name: "snakepit_build_info", Type: Gauge, Unit: "", Labels: []string{"version", "node"},
			Help: "1, with the host's version and name.",
			read: func(s *Snapshot, out samples) { out.value(1, s.hub.cfg.Version, s.Node) },
		},
		{
			Name: "snakepit_sessions", Type: Gauge, Unit: "{session}",
			Help: "Sessions in use on this host.",
			read: ofHost(func(s *Snapshot) int { return s.Sessions }),
		},
		{
			Name: "snakepit_sessions_limit", Type: Gauge, Unit: "{session}",
			Help: "The knob max_sessions.",
			read: ofHost(func(s *Snapshot) int { return s.MaxSessions }),
		},
		{
			Name: "snakepit_sessions_used_ratio", Type: Gauge, Unit: "1",
			Help: "The part of max_sessions that is used in the whole cluster, or the part of its share that one token uses, if that is more.",
			read: ofHost(func(s *Snapshot) float64 { return s.SessionsUsed }),
		},
		{
			Name: "snakepit_shims", Type: Gauge, Unit: "{process}",
			Help: "Parent processes of workers: 1 on Linux, more while a neighbour's workers are adopted.",
			read: ofHost(func(s *Snapshot) int { return s.Shims }),
		},
		{
			Name: "snakepit_events_total", Type: Counter, Unit: "{event}", Labels: []string{"pool", "kind"},
			Help: "Events by kind. Each kind has a value from the start, also before its first event.",
			read: readEvents,
		},
		{
			Name: "snakepit_telemetry_dropped_total", Type: Counter, Unit: "{item}", Labels: []string{"cause"},
			Help: "Measurements, events and spans that weren't passed on as they were made.",
			read: readDropped,
		},
	}
}

func diskMetrics() []Metric {
	return []Metric{
		{
			Name: "snakepit_disk_free_bytes", Type: Gauge, Unit: "By",
			Help: "Room on the disk of the data directory.",
			read: ofDisk(func(s *Snapshot) uint64 { return s.Disk.Free }),
		},
		{
			Name: "snakepit_disk_size_bytes", Type: Gauge, Unit: "By",
			Help: "Size of the disk of the data directory.",
			read: ofDisk(func(s *Snapshot) uint64 { return s.Disk.Size }),
		},
		{
			Name: "snakepit_disk_write_seconds", Type: Gauge, Unit: "s",
			Help: "How long the registry's recent writes have taken. If a write hangs, how long it has taken so far.",
			read: ofDisk(func(s *Snapshot) float64 { return s.Disk.Write.Seconds() }),
		},
		{
			Name: "snakepit_disk_failing", Type: Gauge, Unit: "",
			Help: "1 while the registry can't write.",
			read: ofDisk(func(s *Snapshot) int { return flag(s.DiskFailing) }),
		},
		{
			Name: "snakepit_backup_failing", Type: Gauge, Unit: "",
			Help: "1 while the latest scheduled backup wasn't written, or lacks memory that it was to include. For a bucket, also while it's overdue or can't prune.",
			read: ofDisk(func(s *Snapshot) int { return flag(s.BackupFailed) }),
		},
	}
}

func clusterMetrics() []Metric {
	return []Metric{
		{
			Name: "snakepit_lease_held", Type: Gauge, Unit: "",
			Help: "1 while a majority lets this node own sessions.",
			read: ofCluster(func(c *members.Cluster) int { return flag(c.Lease.Held) }),
		},
		{
			Name: "snakepit_nodes", Type: Gauge, Unit: "{node}", Labels: []string{"status"},
			Help: "Nodes that are up, draining, pausing, down or have left, as far as this node knows.",
			read: readNodes,
		},
		{
			Name: "snakepit_calls_forwarded_total", Type: Counter, Unit: "{call}",
			Help: "Calls that this node has forwarded to other nodes.",
			read: readForwarded,
		},
		{
			Name: "snakepit_raft_leader", Type: Gauge, Unit: "",
			Help: "1 on the leader.",
			read: ofCluster(func(c *members.Cluster) int { return flag(c.Leader == c.Self) }),
		},
		{
			Name: "snakepit_raft_term", Type: Gauge, Unit: "{term}",
			Help: "The term, which grows with each election.",
			read: ofCluster(func(c *members.Cluster) uint64 { return c.Term }),
		},
		{
			Name: "snakepit_raft_commit_index", Type: Gauge, Unit: "{entry}",
			Help: "The last entry that a majority is known to have.",
			read: ofCluster(func(c *members.Cluster) uint64 { return c.Commit }),
		},
		{
			Name: "snakepit_raft_applied_index", Type: Gauge, Unit: "{entry}",
			Help: "The last command that this node has applied.",
			read: ofCluster(func(c *members.Cluster) uint64 { return c.Applied }),
		},
	}
}
