package config

import (
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/userfile"
)

// Knobs is the table, in the order in which it is shown.
func Knobs() []Knob {
	return slices.Concat(
		workerKnobs(), sizeKnobs(), scheduleKnobs(), callKnobs(), sessionKnobs(),
		startKnobs(), recycleKnobs(), retryKnobs(), barrierKnobs(), breakerKnobs(), heartbeatKnobs(), limitKnobs(), hostKnobs(), httpKnobs(), telemetryKnobs(), clusterKnobs(),
	)
}

func forever() []Word {
	return []Word{{"infinity", Forever}, {"never", Forever}, {"unlimited", Forever}}
}

func unlimited() []Word {
	return []Word{{"unlimited", Unlimited}, {"infinity", Unlimited}, {"never", Unlimited}}
}

func unlimitedBytes() []Word {
	const most = int64(Unlimited)
	return []Word{{"unlimited", most}, {"infinity", most}, {"never", most}}
}

func workerKnobs() []Knob {
	const layer = "worker"
	return []Knob{
		{
			Name: "adapter", Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Code of the tools: FILE.py, FILE.py:CLASS, MODULE or MODULE:CLASS; module:NAME for the functions of any module; exec:COMMAND for a worker in another language. In a file, paths are relative to the file's folder.",
			home: adapterHome, slot: in(func(s *Settings) *string { return &s.Adapter }),
		},
		{
			Name: "python", Aliases: []Alias{{"python_executable", Own}}, Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Python interpreter or environment. Empty: VIRTUAL_ENV, otherwise the first that has the SDK of these: the environment of the python3 on PATH, as conda activates it; .venv beside the adapter, then in the folder of relative paths; the environment that the program is installed in. If none has it: python3 on PATH.",
			home: userfile.Expand, slot: in(func(s *Settings) *string { return &s.Python }),
		},
		{
			Name: "directory", Aliases: []Alias{{"working_directory", Own}, {"cwd", Own}}, Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Folder in which the tools run, where their relative paths start. Empty: the configuration file's folder. Without a file, `serve` takes the folder of the adapter's file; `call` and Go programs take their current folder, and so does `serve` for a module or program.",
			home: userfile.ExpandFolder, slot: in(func(s *Settings) *string { return &s.Directory }),
		},
		{
			Name: "worker_directory", Kind: Choice, Default: "shared", Choices: []string{"shared", "private"}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "shared: all workers run in `directory`. private: each worker runs in a new folder of its own, which is removed with the worker.",
			slot: in(func(s *Settings) *string { return &s.WorkerDirectory }),
		},
		{
			Name: "env", Aliases: []Alias{{"adapter_env", Own}, {"python_extra_env", Own}}, Kind: TextMap, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text:  "Environment variables of the workers, as a map, as K=v,L=w, or as a JSON object. `env.K=v` sets one. A pool's variables are added to the shared ones.",
			check: checkEnv, slot: over(func(s *Settings) *map[string]string { return &s.Env }),
		},
		{
			Name: "inherit_env", Kind: Texts, Default: "*", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text:  "Variables of the host's environment that workers get: names, in which * stands for any text, and ! before one takes it away. operations.md says what always comes, and what never does.",
			check: checkInherited, slot: in(func(s *Settings) *[]string { return &s.InheritEnv }),
		},
		{
			Name: "requirements", Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers, home: userfile.Expand,
			Text: "A requirements.txt. With it, packages or project, workers run in an environment that is built for them with the interpreter of python.",
			slot: in(func(s *Settings) *string { return &s.Requirements }),
		},
		{
			Name: "packages", Kind: Texts, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Packages for that environment, as pip takes them.",
			slot: in(func(s *Settings) *[]string { return &s.Packages }),
		},
		{
			Name: "project", Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers, home: userfile.Expand,
			Text: "A folder with a pyproject.toml, whose dependencies and code that environment gets.",
			slot: in(func(s *Settings) *string { return &s.Project }),
		},
		{
			Name: "environment_dir", Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers, home: userfile.Expand,
			Text: "Where such environments are kept. Empty: snakepit/environments in the user's cache folder.",
			slot: in(func(s *Settings) *string { return &s.EnvironmentDir }),
		},
		{
			Name: "adapter_args", Kind: ValueMap, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text:  "Arguments for the constructor of the adapter's class, as a map, as a=1,b=2, or as a JSON object. `adapter_args.a=1` sets one. Its type hints convert and check them. A pool's arguments are added to the shared ones.",
			check: checkArguments, slot: over(func(s *Settings) *map[string]string { return &s.AdapterArgs }),
		},
		{
			Name: "worker_profile", Aliases: []Alias{{"default_worker_profile", Own}}, Kind: Choice, Default: "auto", Choices: []string{"auto", "process", "thread"}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How many calls a worker runs at once. process: one. thread: `slots` on threads, 10 by default. auto: as many as the adapter says.",
			slot: in(func(s *Settings) *string { return &s.WorkerProfile }),
		},
		{
			Name: "slots", Aliases: []Alias{{"threads_per_worker", Own}, {"config_default_threads_per_worker", Own}}, Kind: Int, Default: "auto", Min: "1", Max: "1024", Words: []Word{{"auto", 0}}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Calls that a worker runs at once. auto: see `worker_profile`.",
			slot: in(func(s *Settings) *int { return &s.Slots }),
		},
		{
			Name: "blas_threads", Aliases: []Alias{{"python_thread_limits_openblas", Own}, {"python_thread_limits_omp", Own}, {"python_thread_limits_mkl", Own}, {"python_thread_limits_numexpr", Own}},
			Kind: Int, Default: "1", Min: "1", Max: "1024", Words: []Word{{"unlimited", -1}}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Threads that BLAS and OpenMP libraries may start in a worker. Without a limit each worker starts one for each CPU.",
			slot: in(func(s *Settings) *int { return &s.BLASThreads }),
		},
		{
			Name: "gpus_per_worker", Kind: Int, Default: "0", Min: "0", Max: "64", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "GPUs that a worker has for itself, by CUDA_VISIBLE_DEVICES. 0: every worker sees all.",
			slot: in(func(s *Settings) *int { return &s.GPUsPerWorker }),
		},
		{
			Name: "lane", Kind: Choice, Default: "auto", Choices: []string{"auto", "local", "grpc"}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How calls reach workers. local: by a Unix socket. grpc: by a gRPC stream. auto: by the faster one that the worker offers.",
			slot: in(func(s *Settings) *string { return &s.Lane }),
		},
		{
			Name: "shared_memory", Kind: Bytes, Default: "64MiB", Min: "0", Max: "1GiB", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Memory that each worker shares with the host in each direction, for large arguments and results. Only what is in use counts as used. What doesn't fit takes the socket. 0: none. Linux only.",
			slot: in(func(s *Settings) *int64 { return &s.SharedMemory }),
		},
		{
			Name: "shared_memory_threshold", Kind: Bytes, Default: "64KiB", Min: "4KiB", Max: "256MiB", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Size from which arguments and results go through shared_memory.",
			slot: in(func(s *Settings) *int64 { return &s.SharedMemoryThreshold }),
		},
		{
			Name: "stop_timeout", Aliases: []Alias{{"graceful_shutdown_timeout_ms", Milliseconds}}, Kind: Duration, Default: "2s", Min: "1ms", Max: "1h", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How long a worker may take to stop. Then it gets SIGTERM, and half a second later SIGKILL.",
			slot: in(func(s *Settings) *time.Duration { return &s.StopTimeout }),
		},
		{
			Name: "probe_timeout", Kind: Duration, Default: "2s", Min: "1ms", Max: "1h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long a worker may stay stopped by a signal like SIGSTOP. Then it's killed, and its calls fail with worker_hung.",
			slot: in(func(s *Settings) *time.Duration { return &s.ProbeTimeout }),
		},
	}
}

func sizeKnobs() []Knob {
	const layer = "scale"
	return []Knob{
		{
			Name: "pool_size", Aliases: []Alias{{"workers", Own}, {"default_pool_size", Own}}, Kind: Int, Default: "2", Min: "1", Max: "10000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Workers of a pool. If the pool can grow and shrink: workers that it starts with.",
			slot: in(func(s *Settings) *int { return &s.PoolSize }),
		},
		{
			Name: "max_workers", Aliases: []Alias{{"pool_max_workers", Own}}, Kind: Int, Default: "10000", Min: "1", Max: "10000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Upper limit for pool_size and max_size. Larger values are reduced to it, with a warning.",
			slot: in(func(s *Settings) *int { return &s.MaxWorkers }),
		},
		{
			Name: "min_size", Kind: Int, Default: "auto", Min: "0", Max: "10000", Words: []Word{{"auto", -1}}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Workers that stay when there is nothing to do; can be 0. auto: pool_size.",
			slot: in(func(s *Settings) *int { return &s.MinSize }),
		},
		{
			Name: "max_size", Kind: Int, Default: "off", Min: "1", Max: "10000", Words: []Word{{"off", 0}}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Workers that the pool can grow to while calls wait. off: its size is fixed.",
			slot: in(func(s *Settings) *int { return &s.MaxSize }),
		},
		{
			Name: "spare_workers", Kind: Int, Default: "0", Min: "0", Max: "10000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Started workers that stand by, beside those that serve. One takes the place of a worker that dies at once. Each needs the memory and the GPUs of a worker.",
			slot: in(func(s *Settings) *int { return &s.SpareWorkers }),
		},
		{
			Name: "scale_up_delay", Kind: Duration, Default: "100ms", Min: "1ms", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "The pool grows when a call has waited for this long.",
			slot: in(func(s *Settings) *time.Duration { return &s.ScaleUpDelay }),
		},
		{
			Name: "idle_timeout", Kind: Duration, Default: "1m", Min: "10ms", Max: "720h", Words: forever(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A worker above min_size stops after this time without a call.",
			slot: in(func(s *Settings) *time.Duration { return &s.IdleTimeout }),
		},
	}
}

func scheduleKnobs() []Knob {
	const layer = "pool"
	return []Knob{
		{
			Name: "queue_size", Aliases: []Alias{{"pool_max_queue_size", Own}, {"max_queue_size", Own}}, Kind: Int, Default: "1000", Min: "0", Max: "1000000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Calls that may wait for a worker. Further ones fail with queue_full.",
			slot: in(func(s *Settings) *int { return &s.QueueSize }),
		},
		{
			Name: "queue_timeout", Aliases: []Alias{{"pool_queue_timeout", Milliseconds}, {"checkout_timeout", Milliseconds}}, Kind: Duration, Default: "5s", Min: "1ms", Max: "24h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long a call may wait for a worker. Then it fails with queue_timeout.",
			slot: in(func(s *Settings) *time.Duration { return &s.QueueTimeout }),
		},
		{
			Name: "affinity", Kind: Choice, Default: "auto", Choices: []string{"auto", "hint", "home", "strict_queue", "strict_fail_fast"}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "What a new session's calls do if its worker is busy. hint: they take any free worker. home, strict_queue: they wait. strict_fail_fast: they fail with worker_busy. If the worker dies, home goes on at another one, and the strict ones fail. auto: as the adapter says; home if it has session hooks, else hint.",
			slot: in(func(s *Settings) *string { return &s.Affinity }),
		},
		{
			Name: "weights", Kind: Counts, Min: "1", Max: "100", Scope: OfPool, Layer: layer, Effect: Live,
			Text:  "Shares of the slots by caller, as a map, as a:2,b:3, or as a JSON object. `weights.a=2` sets one. Other callers have 1.",
			check: checkCallers, slot: over(func(s *Settings) *map[string]int { return &s.Weights }),
		},
		{
			Name: "prefetch", Kind: Int, Default: "0", Min: "0", Max: "64", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Calls that a worker gets beyond its slots, so that it doesn't wait for the next one. They wait behind a slow call, and count as having run if the worker dies. 0: auto_prefetch decides.",
			slot: in(func(s *Settings) *int { return &s.Prefetch }),
		},
		{
			Name: "auto_prefetch", Kind: Bool, Default: "true", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "true: while calls without a session take far less than a millisecond, workers get some in advance. They are taken back when a call runs long or the worker dies.",
			slot: in(func(s *Settings) *bool { return &s.AutoPrefetch }),
		},
	}
}

func callKnobs() []Knob {
	const layer = "call"
	return []Knob{
		{
			Name: "timeout_profile", Kind: Choice, Default: "standard", Choices: profileNames(), Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Sets call_timeout, stream_timeout and queue_timeout, unless they are set.",
			slot: in(func(s *Settings) *string { return &s.TimeoutProfile }),
		},
		{
			Name: "call_timeout", Aliases: []Alias{
				{"default_timeout", Milliseconds},
				{"pool_request_timeout", Milliseconds},
				{"default_command_timeout", Milliseconds},
				{"grpc_worker_execute_timeout", Milliseconds},
				{"grpc_command_timeout", Milliseconds},
				{"grpc_client_execute_timeout", Milliseconds},
			}, Kind: Duration, Default: "30s", Min: "1ms", Max: "720h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Deadline of a call that has none, including the time in the queue.",
			slot: in(func(s *Settings) *time.Duration { return &s.CallTimeout }),
		},
		{
			Name: "stream_timeout", Aliases: []Alias{{"pool_streaming_timeout", Milliseconds}, {"grpc_worker_stream_timeout", Milliseconds}},
			Kind: Duration, Default: "15m", Min: "1ms", Max: "720h", Words: forever(), Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Deadline of a streaming call that has none, including the time in the queue.",
			slot: in(func(s *Settings) *time.Duration { return &s.StreamTimeout }),
		},
		{
			Name: "cancel_grace", Kind: Duration, Default: "500ms", Min: "1ms", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long a cancelled tool may go on. Then its worker is killed and replaced. Beside other threads that compute, a tool has longer.",
			slot: in(func(s *Settings) *time.Duration { return &s.CancelGrace }),
		},
		{
			Name: "neighbour_grace", Kind: Duration, Default: "2s", Min: "0s", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long other calls on a worker that must be killed may go on. 0: they fail at once.",
			slot: in(func(s *Settings) *time.Duration { return &s.NeighbourGrace }),
		},
		{
			Name: "max_payload", Kind: Bytes, Default: "256MiB", Min: "1KiB", Max: "256MiB", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Largest size of arguments, a chunk or a result. Larger ones fail with payload_too_large.",
			slot: in(func(s *Settings) *int64 { return &s.MaxPayload }),
		},
		{
			Name: "strict_results", Kind: Bool, Default: "false", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "true: a result that can't be encoded is an error with its path. false: a marker takes its place.",
			slot: in(func(s *Settings) *bool { return &s.StrictResults }),
		},
		{
			Name: "host_tool_limit", Kind: Int, Default: "256", Min: "1", Max: "100000", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Calls from workers to Go functions that run at once. Further ones are refused.",
			slot: in(func(s *Settings) *int { return &s.HostToolLimit }),
		},
	}
}

func sessionKnobs() []Knob {
	const layer = "session"
	return []Knob{
		{
			Name: "session_ttl", Aliases: []Alias{{"session_default_ttl", Own}}, Kind: Duration, Default: "1h", Min: "1ms", Max: "8760h", Words: forever(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A session expires after this time without a call.",
			slot: in(func(s *Settings) *time.Duration { return &s.SessionTTL }),
		},
		{
			Name: "expired_sessions", Kind: Choice, Default: "reopen", Choices: []string{"reopen", "refuse"}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "What a call does whose session has expired. reopen: it opens a new session under that id. refuse: it fails with session_expired. The ids of the sessions that expired last are remembered, 10,000 by default.",
			slot: in(func(s *Settings) *string { return &s.ExpiredSessions }),
		},
		{
			Name: "max_sessions", Aliases: []Alias{{"session_max_sessions", Own}}, Kind: Int, Default: "10000", Min: "1", Max: "1000000", Words: []Word{{"unlimited", 1_000_000}, {"infinity", 1_000_000}}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Sessions that can be open. Further ones fail with session_quota.",
			slot: in(func(s *Settings) *int { return &s.MaxSessions }),
		},
	}
}
