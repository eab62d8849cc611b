package main

// figure is a measured value of the manual, with its limit.
type figure struct {
	// name is the unit under which a benchmark reports the value. Figures whose names differ only after a "@"
	// are for different set-ups, and a run measures one of them.
	name   string
	stated string  // as the manual writes it: one value or the range of the recorded runs, and the unit
	limit  float64 // a lower bound if it's below the stated value, and otherwise an upper bound
	page   string
	near   string // other words of the page's line that has the value
}

// part is the figures of one target measure-NAME in tests.mk.
type part struct {
	name    string
	needs   string // why a run may leave it out
	figures []figure
}

const (
	readme      = "README.md"
	cluster     = "docs/cluster.md"
	interpreter = "docs/interpreter.md"
	memory      = "docs/memory.md"
	models      = "docs/models.md"
	operations  = "docs/operations.md"
	performance = "docs/performance.md"
	resuming    = "docs/resuming.md"
)

// parts has every limit. A limit is the worst recorded run plus its noise: a tenth for steady figures,
// and up to two fifths for a single run or a short time.
func parts() []part {
	return []part{
		{"calls", "", callFigures()},
		{"workers", "", workerFigures()},
		{"memory", "", memoryFigures()},
		{"interpreter", "", interpreterFigures()},
		{"failover", "root", failoverFigures()},
		{"ids", "root", []figure{
			{"follower/leader", "1.03", 1.25, resuming, "a write of a session's state"},
			{"today/release", "1.32", 1.05, resuming, "64 callers with ids"},
			{"ids-memory-MiB", "49 to 62 MiB", 68, resuming, "a million ids"},
			{"ids-disk-MiB", "40 MiB", 48, resuming, "a million ids"},
		}},
		{"ray", "Ray", []figure{
			{"array-ray", "1.15", 1.4, performance, "numpy array: client to Ray"},
			{"huge-ray", "1.19", 1.45, performance, "16 MiB: client to Ray"},
		}},
		{"models", "torch and a model", []figure{
			{"search/plain", "1.02", 0.82, models, "plain Python processes"},
			{"search/mosec", "1.04", 0.83, models, "mosec"},
		}},
	}
}

func callFigures() []figure {
	return []figure{
		{"small", "0.21 to 0.22", 0.25, performance, "100 B: embedded to gRPC unary"},
		{"small-client", "0.49", 0.59, performance, "100 B: client to gRPC unary"},
		{"small-framed", "3.0", 3.6, performance, "100 B: embedded to the framed socket"},
		{"embedded", "8.7 to 10.3", 8, performance, "embedded to gRPC stream"},
		{"sessions", "0.77 to 0.94", 0.7, performance, "with sessions to without"},
		{"async", "0.68 to 0.74", 0.61, performance, "`async def` to `def`"},
		{"client", "0.46 to 0.54", 0.42, performance, "client to embedded"},
		{"cluster", "0.62 to 0.67", 0.55, performance, "cluster with sessions"},
		{"state", "2.5 to 2.9", 2.25, performance, "writes of state"},
		{"large-embedded", "0.15 to 0.20", 0.22, performance, "1 MiB: embedded to gRPC unary"},
		{"large-in-place", "0.08 to 0.09", 0.1, performance, "1 MiB: embedded to gRPC unary"},
		{"large-client", "0.31 to 0.37", 0.41, performance, "1 MiB: client to gRPC unary"},
		{"large-tcp", "0.69 to 0.74", 0.82, performance, "1 MiB: client to gRPC unary"},
		{"array-in-place", "0.02 to 0.04", 0.045, performance, "in place to ProcessPoolExecutor"},
		{"chunks", "3.8 to 4.1", 3.4, performance, "chunks per second"},
		{"http-1", "1.20 to 1.45", 1.08, performance, "to FastAPI, one connection"},
		{"http-32", "2.10 to 2.24", 1.9, performance, "with 32 connections"},
		{"scale-callers", "0.84 to 1.24", 1.35, performance, "640 callers to 64"},
		{"scale-callers-client", "0.86 to 1.06", 1.17, performance, "640 callers to 64"},
		{"scale-sessions", "0.95 to 1.04", 1.15, performance, "10,000 sessions to 1,000"},
		{"scale-sessions-client", "0.95 to 1.11", 1.22, performance, "10,000 sessions to 1,000"},
		{"caller-KiB", "17 to 29 KiB", 32, performance, "each further caller"},
		{"session-KiB", "1.2 to 2.8 KiB", 3.1, performance, "each further session"},
		{"telemetry-%", "1.7 to 4.1 %", 5, performance, "Telemetry"},
		{"telemetry-us", "3 µs", 3, performance, "Telemetry"},
		{"start-fork", "0.10", 0.14, performance, "| `start: fork` |"},
		{"start-spare", "0.018", 0.025, performance, "`spare_workers: 1`"},
		{"start-fork-memory", "0.41", 0.49, performance, "| `start: fork` |"},
	}
}

func workerFigures() []figure {
	return []figure{
		{"kill-exec-0-ms", "2,900 ms", 4100, operations, "| `exec` | 0 |"},
		{"kill-exec-1-ms", "33 ms", 46, operations, "| `exec` | 1 |"},
		{"kill-fork-0-ms", "60 ms", 84, operations, "#forked-workers) | 0 |"},
		{"kill-fork-1-ms", "20 ms", 28, operations, "| `fork` | 1 |"},
		{"fifty-forked-s", "1.9 s", 2.7, operations, "pool of 50"},
		{"fifty-forked-memory", "0.12", 0.145, operations, "(PSS)"},
		{"open-each-ms", "1.8 ms", 2.5, operations, "`prefetch: 0`"},
		{"open-all-s", "32 s", 45, operations, "`prefetch: 64`"},
		{"restore-all-s", "11 s", 15.5, operations, "restoring all sessions"},
		{"start-with-all-s", "4.6 s", 6.5, operations, "starting the host"},
	}
}

func memoryFigures() []figure {
	return []figure{
		{"wake-64MiB", "1.0", 1.4, memory, "waking 64 MiB"},
		{"wake-1GiB", "0.5 to 0.6", 0.84, memory, "waking 1 GiB"},
		{"first-checkpoint-ms", "11 to 36 ms", 40, memory, "a first checkpoint"},
		{"later-checkpoint-ms", "11 to 17 ms", 19, memory, "a later checkpoint"},
		{"written-MiB", "11 MiB", 12.2, memory, "written after a change"},
		{"copies-ms", "60 to 100 ms", 110, memory, "100 copies"},
		{"memory/dict", "0.87 to 1.07", 0.8, memory, "on a plain dict"},
		{"sleepers-workers", "0.99 to 1.03", 1.13, memory, "the workers' memory"},
		{"sleeper-KiB", "4.1 KiB", 4.5, memory, "the host's memory for each"},
		{"sleepers-start-s", "0.9 to 1.4 s", 1.55, memory, "a start with 10,000"},
	}
}

func interpreterFigures() []figure {
	return []figure{
		{"first-cell", "0.018 to 0.026", 0.029, interpreter, "first answer with pandas"},
		{"small-cell", "0.37 to 0.91", 1, interpreter, "a small cell"},
		{"rollback-ms", "18 to 40 ms", 44, interpreter, "after a crash"},
		{"live-GiB@3.11", "15 GiB", 16.5, interpreter, "500 live sessions"},
		{"live-GiB@later", "7.0 to 7.7 GiB", 8.4, interpreter, "500 live sessions"},
	}
}

func failoverFigures() []figure {
	return []figure{
		{"follower-killed-s", "1.2 s", 1.35, readme, "Failover"},
		{"leader-killed-s", "2.2 s", 2.4, readme, "Failover"},
		{"follower-cut-off-s", "1.4 s", 1.6, cluster, "cut off from the other nodes"},
		{"leader-cut-off-s", "2.1 s", 2.4, cluster, "cut off from the other nodes"},
		{"follower-lost-s", "1.4 to 1.6 s", 1.8, memory, "the loss of its machine"},
		{"leader-lost-s", "2.1 to 2.5 s", 2.75, memory, "the loss of its machine"},
	}
}
