package config

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/defaults"
)

func retryKnobs() []Knob {
	const layer = "retry"
	return []Knob{
		{
			Name: "retry_max_attempts", Kind: Int, Default: written(defaults.RetryMaxAttempts), Min: "1", Max: "20", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many times a call is tried in all. A call is tried again only if it never reached a worker, or if it's idempotent.",
			slot: in(func(s *Settings) *int { return &s.RetryMaxAttempts }),
		},
		{
			Name: "retry_backoff", Aliases: []Alias{{"retry_base", Milliseconds}, {"retry_base_delay_ms", Milliseconds}, {"retry_backoff_base_ms", Milliseconds}}, Kind: Duration, Default: written(defaults.RetryBackoff), Min: "1ms", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "The pause before a call's second attempt. It doubles with each further attempt.",
			slot: in(func(s *Settings) *time.Duration { return &s.RetryBackoff }),
		},
		{
			Name: "retry_max_delay", Aliases: []Alias{{"retry_max", Milliseconds}, {"retry_max_backoff_ms", Milliseconds}, {"retry_max_delay_ms", Milliseconds}}, Kind: Duration, Default: written(defaults.RetryMaxDelay), Min: "1ms", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "The longest pause between two attempts.",
			slot: in(func(s *Settings) *time.Duration { return &s.RetryMaxDelay }),
		},
		{
			Name: "retry_jitter", Aliases: []Alias{{"retry_jitter_factor", Own}}, Kind: Number, Default: written(defaults.RetryJitter), Min: "0", Max: "1", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "The share of each pause that is random, so that calls aren't all retried at the same moment.",
			slot: in(func(s *Settings) *float64 { return &s.RetryJitter }),
		},
	}
}

func barrierKnobs() []Knob {
	const layer = "crash barrier"
	return []Knob{
		{
			Name: "crash_barrier", Aliases: []Alias{{"crash_barrier_enabled", Own}}, Kind: Bool, Default: "true", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Whether the pool keeps calls away from workers that seem to be broken below Python, as by a fault of a GPU. Certain exit codes and exceptions mark such a worker as tainted.",
			slot: in(func(s *Settings) *bool { return &s.CrashBarrier }),
		},
		{
			Name: "crash_barrier_exit_codes", Aliases: []Alias{{"crash_barrier_taint_on_exit_codes", Own}}, Kind: Ints, Default: written(defaults.CrashBarrierExitCodes()), Min: "0", Max: "255", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A worker that ends with one of these exit codes is tainted. 139 stands for SIGSEGV, 134 for SIGABRT, and 137 for SIGKILL.",
			slot: in(func(s *Settings) *[]int { return &s.CrashBarrierExitCodes }),
		},
		{
			Name: "crash_barrier_error_types", Aliases: []Alias{{"crash_barrier_taint_on_error_types", Own}}, Kind: Texts, Scope: OfPool, Layer: layer, Effect: Live,
			Text:  "A worker whose tool raises one of these Python exceptions is tainted, and gets no more calls. Name the classes, with or without their module. The errors after which CUDA stays broken, such as a device-side assert, taint a worker without being named here.",
			check: checkErrorTypes, slot: in(func(s *Settings) *[]string { return &s.CrashBarrierErrorTypes }),
		},
		{
			Name: "crash_barrier_taint", Aliases: []Alias{{"crash_barrier_taint_duration_ms", Milliseconds}, {"taint_duration_ms", Milliseconds}}, Kind: Duration, Default: "0s", Min: "0s", Max: "24h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long the pool waits before it replaces a tainted worker. That worker's GPUs stay unused for this time too.",
			slot: in(func(s *Settings) *time.Duration { return &s.CrashBarrierTaint }),
		},
		{
			Name: "crash_barrier_retries", Aliases: []Alias{{"crash_barrier_max_restarts", Own}}, Kind: Int, Default: written(defaults.CrashBarrierRetries), Min: "0", Max: "20", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many times an idempotent call is run again after its worker has crashed.",
			slot: in(func(s *Settings) *int { return &s.CrashBarrierRetries }),
		},
	}
}

func breakerKnobs() []Knob {
	const layer = "breaker"
	return []Knob{
		{
			Name: "breaker_threshold", Aliases: []Alias{{"circuit_breaker_failure_threshold", Own}}, Kind: Int, Default: written(defaults.BreakerThreshold), Min: "1", Max: "1000000", Words: []Word{{"off", -1}}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "After this many failures of its workers in a row, the pool's circuit breaker opens, and calls fail with circuit_open.",
			slot: in(func(s *Settings) *int { return &s.BreakerThreshold }),
		},
		{
			Name: "breaker_reset", Aliases: []Alias{{"circuit_breaker_reset_timeout_ms", Milliseconds}}, Kind: Duration, Default: written(defaults.BreakerReset), Min: "1ms", Max: "24h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long an open circuit breaker refuses all calls, before it lets some through as a test.",
			slot: in(func(s *Settings) *time.Duration { return &s.BreakerReset }),
		},
		{
			Name: "breaker_probes", Aliases: []Alias{{"circuit_breaker_half_open_max_calls", Own}}, Kind: Int, Default: written(defaults.BreakerProbes), Min: "1", Max: "1000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many calls the circuit breaker lets through as a test after `breaker_reset`.",
			slot: in(func(s *Settings) *int { return &s.BreakerProbes }),
		},
	}
}

func heartbeatKnobs() []Knob {
	const layer = "heartbeat"
	return []Knob{
		{
			Name: "heartbeat", Aliases: []Alias{{"heartbeat_enabled", Own}}, Kind: Bool, Default: "true", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Whether the host sends probes to its workers, so that it finds and replaces those that hang.",
			slot: in(func(s *Settings) *bool { return &s.Heartbeat }),
		},
		{
			Name: "heartbeat_interval", Aliases: []Alias{{"heartbeat_ping_interval_ms", Milliseconds}, {"heartbeat_interval_ms", Milliseconds}}, Kind: Duration, Default: written(defaults.HeartbeatInterval), Min: "10ms", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "The time between two probes of a worker.",
			slot: in(func(s *Settings) *time.Duration { return &s.HeartbeatInterval }),
		},
		{
			Name: "heartbeat_timeout", Aliases: []Alias{{"heartbeat_timeout_ms", Milliseconds}}, Kind: Duration, Default: written(defaults.HeartbeatTimeout), Min: "10ms", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long a worker may take to answer a probe.",
			slot: in(func(s *Settings) *time.Duration { return &s.HeartbeatTimeout }),
		},
		{
			Name: "heartbeat_max_missed", Aliases: []Alias{{"heartbeat_max_missed_heartbeats", Own}}, Kind: Int, Default: written(defaults.HeartbeatMaxMissed), Min: "1", Max: "1000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "An idle worker that leaves this many probes in a row unanswered counts as hung.",
			slot: in(func(s *Settings) *int { return &s.HeartbeatMaxMissed }),
		},
		{
			Name: "heartbeat_busy_timeout", Kind: Duration, Default: "infinity", Min: "10ms", Max: "720h", Words: forever(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long a worker may leave probes unanswered while it runs a call. That happens when C code holds the GIL. With infinity, only the deadlines of its calls limit this.",
			slot: in(func(s *Settings) *time.Duration { return &s.HeartbeatBusyTimeout }),
		},
	}
}
