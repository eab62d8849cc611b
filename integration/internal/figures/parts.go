package main

// part has the tables and bounds for one group of benchmarks: those that the make target measure-NAME in tests.mk runs.
type part struct {
	name   string
	tables []table
	bounds []bound
}

func parts() []part {
	return []part{
		{"calls", callTables(), nil},
		{"doors", []table{doorTable()}, nil},
		{"shapes", shapeTables(), nil},
		{"gaps", []table{gapTable()}, nil},
		{"large", []table{largeTable()}, nil},
		{"growth", growthTables(), callBounds()},
		{"mixed", []table{list(
			row{"mixed-sleep", "the quick calls' 95th percentile with memory, to that without sessions", ""},
			row{"mixed-compute", "the same with tools that compute", ""},
			row{"mixed-cluster", "the same on three nodes", ""},
			row{"mixed-failed", "failed calls", ""},
		)}, []bound{never("mixed-failed")}},
		{"workers", []table{workerTable()}, nil},
		{"memory", []table{memoryTable()}, []bound{memoryGrowsByAtMostAQuarter("sleepers-workers")}},
		{"remembered", rememberedTables(), nil},
		{"interpreter", []table{list(
			row{"first-cell", "a new session's first answer with pandas, to a new ipykernel's", ""},
			row{"small-cell", "a small cell, to ipykernel's", ""},
			row{"durable-cell", "a small cell, to one with `session_durability: async`", ""},
			row{"durable-cell-beside-frame", "a small cell beside a frame of 1 GiB, to one pass of XXH3", ""},
			row{"rollback-ms", "the answer after a crash, with 1 GiB of data", "ms"},
			row{"live-GiB@3.11", "500 live sessions with pandas (PSS), Python 3.11", "GiB"},
			row{"live-GiB@later", "500 live sessions with pandas (PSS), later Pythons", "GiB"},
		)}, nil},
		{"failover", []table{{
			"fault",
			[]column{{"killed-s", "killed"}, {"cut-off-s", "cut off"}, {"lost-s", "machine lost, with 64 MiB of memory"}},
			[]row{{"follower-", "a follower", "s"}, {"leader-", "the leader", "s"}},
		}}, nil},
		{"durable", []table{{
			"to etcd's puts",
			[]column{{"", "rate of 64 callers"}, {"-alone", "time for one caller"}},
			[]row{{"durable-state", "writes of state", ""}, {"durable-ids", "calls with an id", ""}, {"durable-memory", "changes of a `sync` memory", ""}},
		}}, nil},
		{"ids", []table{list(
			row{"ids-memory-MiB", "a node's memory during a million ids with `result_ttl: 10s`", "MiB"},
			row{"ids-disk-MiB", "its registry on disk", "MiB"},
		)}, nil},
		{"jobs", jobTables(), nil},
		{"backlog", []table{backlogTable()}, backlogBounds()},
		{"packs", []table{list(
			row{"pack-MiB", "size with numpy and Python 3.13", "MiB"},
			row{"unpack/tar", "a first start's extra time, to `tar --zstd -x`", ""},
			row{"pack-start", "a later start, to one without a pack", ""},
			row{"packing-MiB", "peak memory of packing 1 GiB more", "MiB"},
		)}, nil},
		{"models", []table{list(
			row{"search/plain", "texts a second, to two plain Python processes with full batches", ""},
			row{"search/mosec", "texts a second, to mosec", ""},
		)}, nil},
		{"keys", []table{keyTable()}, nil},
	}
}

// callTables returns the tables of call times and rates. The names of their workloads and systems must match those in
// integration/bench/workloads.go.
func callTables() []table {
	return []table{
		{
			"time of a call",
			systems("embedded", "embedded, in place", "client", "framed socket", "gRPC unary", "gRPC bidi", "ProcessPoolExecutor", "Ray"),
			workloads("seconds", seconds, "100 B", "1 MiB", "16 MiB", "numpy 8 MiB", "1,000 chunks of 100 B"),
		},
		{
			"calls a second",
			systems("embedded", "client", "cluster", "HTTP", "framed socket", "gRPC bidi", "FastAPI", "Ray"),
			workloads("rate", "", "100 B, 64 callers", "100 B, 64 sessions", "writes of state, 64 sessions", "JSON, 32 connections"),
		},
		list(
			row{"telemetry-%", "calls a second that telemetry costs", "%"},
			row{"cold", "a cold `snakepit call`, to Python's start with grpc and msgspec", ""},
		),
	}
}

// doorTable returns the time of each operation through each door, and below it the ratio to the door's yardstick. The names
// must match those in integration/bench/doors.go.
func doorTable() table {
	t := table{columns: systems("embedded", "client", "Python client", "async client", "HTTP", "MCP", "command line")}
	for _, title := range []string{"a plain call", "a change of memory", "200 chunks", "a text of 1 MiB", "a submission"} {
		t.rows = append(t.rows, row{"seconds/door: " + title, title, seconds}, row{"door: " + title, "… to the yardstick", ""})
	}
	return t
}

func growthTables() []table {
	return []table{
		{
			"CPU time of a call",
			[]column{{"-callers", "640 callers to 64"}, {"-sessions", "10,000 sessions to 1,000"}},
			[]row{
				{"growth-embedded", "embedded", ""},
				{"growth-client", "client", ""},
				{"growth-state", "cluster: writes of state", ""},
				{"growth-ids", "cluster: calls with an id", ""},
				{"growth-memory", "cluster: changes of a `sync` memory", ""},
			},
		},
		list(row{"caller-KiB", "memory for each further caller", "KiB"}, row{"session-KiB", "memory for each further session", "KiB"}),
	}
}

func workerTable() table {
	return list(
		row{"kill-exec-0-ms", "from the kill of a pool's only worker to the next answer", "ms"},
		row{"kill-exec-1-ms", "the same with a spare worker", "ms"},
		row{"kill-fork-0-ms", "the same with `start: fork`", "ms"},
		row{"fifty-forked-s", "forking 50 workers", "s"},
		row{"fifty-forked-memory", "the memory (PSS) of each, to an executed worker's", ""},
		row{"open-all-s", "opening 100,000 sessions, with `prefetch: 64`", "s"},
		row{"restore-all-s", "restoring them from a backup", "s"},
		row{"start-with-all-s", "starting a host with them", "s"},
	)
}

func keyTable() table {
	return list(
		row{"keys-loads", "loads, to those of one shared cache of 20", ""},
		row{"keys-ray-loads", "the same for Ray Serve's multiplexing", ""},
		row{"keys-rate", "calls a second", ""},
		row{"keys-rate/ray", "calls a second, to Ray Serve's multiplexing", ""},
		row{"keys-host-memory", "the host's memory after 20,000 different keys, to that after 10,000", ""},
		row{"keys-workers-memory", "the same for the workers", ""},
		row{"keys-trivial-key", "time of a small call with a trivial resource for its key, to one without", ""},
		row{"keys-trivial-call", "the same with a trivial resource for the call", ""},
	)
}

func memoryTable() table {
	return list(
		row{"wake-1GiB", "waking 1 GiB, to `pickle.dump` with fsync", ""},
		row{"first-checkpoint-ms", "the longest call during a first checkpoint of 1 GiB", "ms"},
		row{"written-MiB", "written after a change of 8 MiB in 1 GiB", "MiB"},
		row{"copies-ms", "100 copies of a session of 1 GiB", "ms"},
		row{"memory/dict", "calls a second in 64 sessions of 1 MiB, to a plain dict", ""},
		row{"sleeper-KiB", "the host's memory for a sleeping session", "KiB"},
		row{"sleepers-start-s", "a start with 10,000 sleeping sessions", "s"},
	)
}

func rememberedTables() []table {
	return []table{
		list(
			row{"small/by-hand", "a change in 1 KiB, to storing that by hand", ""},
			row{"messages/by-hand", "a change in 1 MiB of messages, to storing those by hand", ""},
			row{"large/small", "beside an array of 100 MiB, to 1 KiB", ""},
			row{"huge/small", "beside an array of 1 GiB, to 1 KiB", ""},
			row{"unwatched/pass", "beside 1 GiB where `userfaultfd` is refused, to one pass of XXH3", ""},
		),
		{"the session holds", []column{{"-change-ms", "a call that appends a message"}, {"-read-ms", "a call that only reads"}}, []row{
			{"small", "1 KiB", "ms"},
			{"messages", "1 MiB of messages", "ms"},
			{"huge", "an array of 1 GiB", "ms"},
			{"small-arrays", "1,000 arrays of 8 KiB", "ms"},
			{"pandas", "a frame of pandas with a text column, 100 MiB", "ms"},
			{"polars", "the same frame of polars", "ms"},
			{"forest", "a fitted forest of scikit-learn, 100 MiB", "ms"},
			{"tensor", "a tensor of torch, 100 MiB", "ms"},
		}},
	}
}

// jobTables returns the tables about jobs. The names of figures here and in backlogTable must match those that
// integration/jobbench reports.
func jobTables() []table {
	return []table{
		{"", systems("SQLite", "River on SQLite", "PostgreSQL", "River on PostgreSQL", "Celery on Redis"), []row{
			{"rate", "jobs a second", ""},
			{"next-start-s", "from a kill to the next job's start", "s"},
			{"result-s", "from a kill to the running job's result", "s"},
			{"import-s", "an import of 10,000 parts", "s"},
			{"plain-s", "the same without `needs`", "s"},
		}},
		{"95th percentile beside", systems("sleeping jobs, paused", "sleeping jobs", "trivial jobs, paused", "trivial jobs"), []row{
			{"sleep", "calls of 10 ms", "ms"},
			{"echo", "trivial calls", "ms"},
		}},
	}
}

func backlogTable() table {
	return table{"waiting jobs", systems("1,000 on SQLite", "1,000,000 on SQLite", "1,000 on PostgreSQL", "1,000,000 on PostgreSQL"), []row{
		{"submit-ms", "a submission", "ms"},
		{"find-ms", "a look-up", "ms"},
		{"memory-MiB", "the host's memory", "MiB"},
		{"rate", "jobs run a second", ""},
	}}
}
