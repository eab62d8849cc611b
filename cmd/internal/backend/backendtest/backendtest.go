// Package backendtest has the fixed state of a host that the tests of commands show.
package backendtest

import (
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/stats"
)

// Status is that of a host with two pools: one works, and one can't start its workers.
func Status() backend.Status {
	return backend.Status{
		Node: "local", PID: 4711, Version: "1.2.3", State: "ready", DataDir: "/data", SessionCount: 2,
		StartedAt: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), Refused: map[string]uint64{"tool_not_found": 2},
		Pools: []backend.PoolStatus{
			{
				Name: "default", Adapter: "tools.py", Size: 2, MinSize: 2, MaxSize: 2, Ready: 2, Busy: 1, Slots: 2, Queued: 3,
				Received: 17, Open: 4, Calls: 12, OK: 8, Errors: map[string]uint64{"deadline": 1, "python_exception": 3, "queue_full": 1}, Rejected: 1, Retried: 2,
				QueueTime: backend.NewTimes(Times(9)), RunTime: backend.NewTimes(Times(11)), BytesIn: 3000, BytesOut: 5000, Replaced: 1,
				Recycled: map[string]uint64{"age": 1}, Breaker: backend.BreakerStatus{State: "closed"},
				Events: []backend.Event{
					{At: time.Date(2026, 1, 2, 5, 4, 3, 0, time.UTC), Kind: "worker_died", Worker: "default-0", Reason: "worker_crashed", Detail: "signal SIGSEGV"},
					{At: time.Date(2026, 1, 2, 5, 4, 4, 0, time.UTC), Kind: "worker_ready", Worker: "default-1"},
				},
			},
			{
				Name: "ml", Adapter: "ml:Model", Size: 1, MaxSize: 4, Starting: 1, LastStartError: "ImportError: no torch",
				Breaker: backend.BreakerStatus{State: "open", Failures: 5, RetryAt: time.Date(2026, 1, 2, 5, 4, 25, 0, time.UTC)},
			},
		},
	}
}

// Times is n times, from a millisecond on.
func Times(n uint32) stats.Histogram {
	return stats.Histogram{
		Buckets: []stats.Bucket{
			{From: time.Millisecond, Below: 1125 * time.Microsecond, Count: uint64(n - 1)}, {From: 2 * time.Second, Below: 2250 * time.Millisecond, Count: 1},
		},
		Sum: time.Duration(n-1)*time.Millisecond + 2*time.Second, Max: 2 * time.Second,
	}
}

// Workers are one of each pool.
func Workers() []backend.WorkerStatus {
	started := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	return []backend.WorkerStatus{
		{
			ID: "default-1", Pool: "default", Node: "local", PID: 100, State: "ready", Slots: 1, Busy: 1, Calls: 7, Errors: 2, LastError: "deadline", RunTime: 1.5,
			SessionCount: 2, RSSBytes: 50 << 20, StartedAt: started,
		},
		{ID: "ml-1", Pool: "ml", Node: "local", PID: 101, State: "starting", Slots: 4, Devices: []string{"0", "1"}, StartedAt: started},
	}
}

// Sessions are three: one of them belongs to another node.
func Sessions() []backend.SessionStatus {
	opened := time.Date(2026, 1, 2, 4, 4, 5, 0, time.UTC)
	return []backend.SessionStatus{
		{ID: "a", Pool: "default", Node: "local", Worker: "default-1", Epoch: 2, OpenedAt: opened, ExpiresAt: opened.Add(2 * time.Hour)},
		{ID: "b", Pool: "ml", Node: "local", Epoch: 1, OpenedAt: opened},
		{ID: "c", Pool: "ml", Node: "other", Worker: "ml-7", Epoch: 5, OpenedAt: opened, Away: true},
	}
}

// SessionDetails are those of the first and the last of Sessions, whose node doesn't answer.
func SessionDetails() []backend.SessionDetails {
	all, opened := Sessions(), time.Date(2026, 1, 2, 4, 4, 5, 0, time.UTC)
	return []backend.SessionDetails{
		{
			SessionStatus: all[0], Affinity: "hint", Availability: "strict", TTL: 7200, StateBytes: 35,
			Use: &backend.SessionUse{UsedAt: opened, Running: 1, Waiting: 2},
			State: []backend.SessionValue{
				{Key: "cart", Version: 7, Bytes: 17, Value: []any{"apples", "bread"}},
				{Key: "step", Version: 3, Bytes: 1, Value: 3},
			},
		},
		{SessionStatus: all[2], Affinity: "home", Availability: "local", Concurrent: true, TTL: 60, State: []backend.SessionValue{}},
	}
}
