package main

// figure is a measured value, with its limit.
type figure struct {
	// name is the unit under which a benchmark reports the value. Figures whose names differ only after a "@"
	// are for different set-ups, and a run measures one of them.
	name  string
	usual string  // the range of the recorded runs, or their one value, and the unit
	limit float64 // a lower bound if it's below the usual value, and otherwise an upper bound
	what  string  // its row in the manual; empty for a comparison with a release, which only the check has
}

// part is the figures of one target measure-NAME in tests.mk.
type part struct {
	name    string
	needs   string // why a run may leave it out
	figures []figure
}

// parts has every limit. A limit is the worst recorded run plus its noise: a tenth for steady figures,
// and up to two fifths for a single run or a short time.
func parts() []part {
	return []part{
		{"calls", "", callFigures()},
		{"mixed", "", []figure{
			{"mixed-sleep", "3.4", 4.7, "the quick calls' 95th percentile with memory, to that without sessions"},
			{"mixed-compute", "8.8", 12, "the same with tools that compute"},
			{"mixed-cluster", "3.9", 5.4, "the same on three nodes, with tools that sleep"},
			{"mixed-failed", "0", 0, "calls that fail in these runs"},
		}},
		{"workers", "", workerFigures()},
		{"memory", "", memoryFigures()},
		{"interpreter", "", interpreterFigures()},
		{"failover", "root", failoverFigures()},
		{"durable", "etcd", durableFigures()},
		{"ids", "root", []figure{
			{"follower/leader", "1.03", 1.25, "a write of state on a follower, to one on the leader"},
			{"today/release", "1.32", 1.05, ""},
			{"ids-memory-MiB", "49 to 62 MiB", 68, "a node's memory during a million ids with `result_ttl: 10s`"},
			{"ids-disk-MiB", "40 MiB", 48, "its registry on disk meanwhile"},
		}},
		{"jobs", "Celery and Redis", jobFigures()},
		{"backlog", "", backlogFigures()},
		{"packs", "a Python that can be moved", []figure{
			{"pack-MiB", "54 MiB", 60, "the pack's size"},
			{"unpack/tar", "1.13", 1.5, "what a first start adds to a start without a pack, to `tar --zstd -x`"},
			{"pack-start", "1.01", 1.1, "a later start, to a start without a pack"},
			{"packing-MiB", "115 MiB", 160, "the peak memory of packing, with 1 GiB more in 30,000 files"},
			{"unpacking-MiB", "71 MiB", 100, "the same of unpacking"},
		}},
		{"ray", "Ray", []figure{
			{"array-ray", "0.95 to 1.37", 1.4, "time for a numpy array of 8 MiB: client to Ray"},
			{"huge-ray", "0.93 to 1.19", 1.31, "time for 16 MiB: client to Ray"},
		}},
		{"models", "torch and a model", []figure{
			{"search/plain", "1.02", 0.82, "texts a second of `examples/search`, to two plain Python processes with full batches"},
			{"search/mosec", "1.04", 0.83, "the same, to mosec with that model"},
		}},
	}
}

func callFigures() []figure {
	return []figure{
		{"small", "0.21 to 0.22", 0.25, "time for 100 B: embedded to gRPC unary"},
		{"small-client", "0.49", 0.59, "time for 100 B: client to gRPC unary"},
		{"small-framed", "3.0", 3.6, "time for 100 B: embedded to the framed socket"},
		{"embedded", "8.7 to 10.3", 8, "calls a second of 64 callers: embedded to gRPC bidi"},
		{"embedded-framed", "0.40 to 0.57", 0.36, "the same: embedded to the framed socket"},
		{"sessions", "0.77 to 0.94", 0.7, "the same, embedded: with sessions to without"},
		{"async", "0.68 to 0.74", 0.61, "the same, embedded: `async def` to `def`"},
		{"client", "0.46 to 0.54", 0.42, "the same: client to embedded"},
		{"cluster", "0.62 to 0.67", 0.55, "the same: a cluster with sessions to a client without"},
		{"state", "2.5 to 2.9", 2.25, ""},
		{"large-embedded", "0.15 to 0.20", 0.22, "time for 1 MiB: embedded to gRPC unary"},
		{"large-in-place", "0.08 to 0.09", 0.1, "the same, in place"},
		{"large-client", "0.31 to 0.37", 0.41, "time for 1 MiB: client to gRPC unary"},
		{"large-tcp", "0.69 to 0.74", 0.82, "the same, both over TCP"},
		{"array-in-place", "0.02 to 0.04", 0.045, "time for a numpy array of 8 MiB: in place to ProcessPoolExecutor"},
		{"chunks", "3.8 to 4.1", 3.4, ""},
		{"http-1", "1.20 to 1.45", 1.08, "HTTP requests a second, to FastAPI on uvicorn, on one connection"},
		{"http-32", "2.10 to 2.24", 1.9, "the same on 32 connections"},
		{"scale-callers", "0.84 to 1.24", 1.35, "CPU time of a call, embedded: 640 callers to 64"},
		{"scale-callers-client", "0.86 to 1.06", 1.17, "the same for a client"},
		{"scale-sessions", "0.95 to 1.04", 1.15, "CPU time of a call, embedded: 10,000 sessions to 1,000"},
		{"scale-sessions-client", "0.95 to 1.11", 1.22, "the same for a client"},
		{"caller-KiB", "17 to 29 KiB", 32, "memory of the host and its workers for each further caller"},
		{"session-KiB", "1.2 to 2.8 KiB", 3.1, "the same for each further session"},
		{"telemetry-%", "1.7 to 4.1 %", 5, "calls a second that telemetry costs"},
		{"telemetry-us", "3 µs", 3, "time that telemetry adds to a call"},
		{"cold", "2.2 to 2.8", 3.1, "time for a cold `snakepit call`, to Python's start with the import of grpc and msgspec"},
		{"start-fork", "0.10", 0.14, "time until one more worker is ready: `start: fork` to `exec`"},
		{"start-spare", "0.018", 0.025, "the same with `spare_workers: 1`"},
		{"start-fork-memory", "0.41", 0.49, "that worker's memory (PSS): `fork` to `exec`"},
	}
}

func durableFigures() []figure {
	return []figure{
		{"durable-state", "0.48 to 0.57", 0.45, "writes of state a second by 64 callers, to etcd's puts"},
		{"durable-ids", "0.75 to 0.89", 0.69, "the same for calls with an id"},
		{"durable-memory", "0.29 to 0.33", 0.28, "the same for changes of a `sync` memory"},
		{"durable-state-alone", "1.8 to 2.5", 2.8, "time for a write of state by one caller, to a put"},
		{"durable-ids-alone", "2.0 to 2.3", 2.6, "that time for a call with an id"},
		{"durable-memory-alone", "3.0 to 3.6", 4, "that time for a change of a `sync` memory"},
		{"durable-state-callers", "0.68 to 0.70", 1, "CPU time of a write of state: 640 callers to 64"},
		{"durable-ids-callers", "0.48 to 0.55", 0.7, "CPU time of a call with an id: 640 callers to 64"},
		{"durable-memory-callers", "0.54 to 0.56", 0.62, "CPU time of a change of memory: 640 callers to 64"},
		{"durable-state-sessions", "0.91 to 1.06", 1.06, "CPU time of a write of state: 10,000 sessions to 1,000"},
		{"durable-memory-sessions", "1.11 to 1.27", 1.27, "CPU time of a change of memory: 10,000 sessions to 1,000"},
	}
}

func workerFigures() []figure {
	return []figure{
		{"kill-exec-0-ms", "2,900 ms", 4100, "from the kill of a pool's only worker to the next answer"},
		{"kill-exec-1-ms", "33 ms", 46, "the same with a spare worker"},
		{"kill-fork-0-ms", "60 ms", 84, "the same with `start: fork`"},
		{"kill-fork-1-ms", "20 ms", 28, "the same with both"},
		{"fifty-forked-s", "1.9 s", 2.7, "from the first of 50 forked workers to the last"},
		{"fifty-forked-memory", "0.12", 0.145, "the memory (PSS) of each, to an executed worker's"},
		{"dicts-to-pydantic", "1.7", 2, "a declared result of 1,000 dicts for a model with a validator, to pydantic alone"},
		{"open-each-ms", "1.8 ms", 2.5, "opening a session by its first call, with `prefetch: 0`"},
		{"open-all-s", "32 s", 45, "opening 100,000 sessions, with `prefetch: 64`"},
		{"restore-all-s", "11 s", 15.5, "restoring them from a backup"},
		{"start-with-all-s", "4.6 s", 6.5, "starting a host with them"},
	}
}

func memoryFigures() []figure {
	return []figure{
		{"wake-64MiB", "1.0", 1.4, "waking 64 MiB, to a plain dump"},
		{"wake-1GiB", "0.5 to 0.6", 0.84, "waking 1 GiB, to a plain dump"},
		{"first-checkpoint-ms", "11 to 36 ms", 40, "the longest call during a first checkpoint of 1 GiB"},
		{"later-checkpoint-ms", "11 to 17 ms", 19, "the same during a later checkpoint"},
		{"written-MiB", "11 MiB", 12.2, "written after a change of 8 MiB in 1 GiB"},
		{"copies-ms", "60 to 100 ms", 110, "100 copies of a session of 1 GiB"},
		{"memory/dict", "0.87 to 1.07", 0.8, "small calls a second in 64 sessions of 1 MiB, to those on a plain dict"},
		{"sleepers-workers", "0.99 to 1.03", 1.13, "the workers' memory with 10,000 sleeping sessions, to that with 2,000"},
		{"sleeper-KiB", "4.1 KiB", 4.5, "the host's memory for each further sleeping session"},
		{"sleepers-start-s", "0.9 to 1.4 s", 1.55, "a start with 10,000 sleeping sessions, until one has answered"},
	}
}

func interpreterFigures() []figure {
	return []figure{
		{"first-cell", "0.018 to 0.028", 0.029, "a new session's first answer with pandas, to that of a new ipykernel"},
		{"small-cell", "0.37 to 0.91", 1, "a small cell after a pause, to ipykernel's"},
		{"rollback-ms", "18 to 43 ms", 44, "the answer after a crash, with 1 GiB of data"},
		{"live-GiB@3.11", "15 GiB", 16.5, "the memory (PSS) of 500 live sessions with pandas, on Python 3.11"},
		{"live-GiB@later", "7.0 to 8.1 GiB", 8.4, "the memory (PSS) of 500 live sessions with pandas, on Python 3.12 or later"},
	}
}

func failoverFigures() []figure {
	return []figure{
		{"follower-killed-s", "1.2 s", 1.35, "a follower is killed"},
		{"leader-killed-s", "2.2 s", 2.4, "the leader is killed"},
		{"follower-cut-off-s", "1.4 s", 1.6, "a follower is cut off from the other nodes"},
		{"leader-cut-off-s", "2.1 s", 2.4, "the leader is cut off"},
		{"follower-lost-s", "1.4 to 1.6 s", 1.8, "a follower's machine is lost, with a memory of 64 MiB"},
		{"leader-lost-s", "2.1 to 2.5 s", 2.75, "the leader's machine is lost, with the same"},
	}
}
