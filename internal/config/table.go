package config

import (
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

// Knobs is the table, in the order in which it is shown.
func Knobs() []Knob {
	return slices.Concat(
		workerKnobs(), sizeKnobs(), scheduleKnobs(), callKnobs(), sessionKnobs(), memoryKnobs(), sessionWorkerKnobs(), sandboxKnobs(),
		startKnobs(), recycleKnobs(), retryKnobs(), barrierKnobs(), breakerKnobs(), heartbeatKnobs(), limitKnobs(), hostKnobs(), jobKnobs(), deployKnobs(), httpKnobs(), proxyKnobs(), jwtKnobs(), subjectKnobs(), telemetryKnobs(), clusterKnobs(), formationKnobs(),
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
			Text: "The code that has the tools: FILE.py, FILE.py:CLASS, MODULE, MODULE:CLASS, or a FILE.pack that `snakepit pack` has written. Use module:NAME for the functions of any Python module, and exec:COMMAND for a worker in another language. In a configuration file, a relative path starts at that file's folder.",
			home: adapterHome, slot: in(func(s *Settings) *string { return &s.Adapter }),
		},
		{
			Name: "python", Aliases: []Alias{{"python_executable", Own}}, Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "The Python interpreter or environment of the workers. If it's empty, VIRTUAL_ENV is used. Without that variable, the host takes the first of these that has the SDK: the environment of the python3 on PATH, such as an active conda environment; .venv beside the adapter; .venv in the folder where relative paths start; the environment in which the snakepit program is installed. If none has the SDK, it takes python3 on PATH.",
			home: userfile.Expand, slot: in(func(s *Settings) *string { return &s.Python }),
		},
		{
			Name: "directory", Aliases: []Alias{{"working_directory", Own}, {"cwd", Own}}, Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "The folder in which tools run, and where their relative paths start. If it's empty, it's the configuration file's folder. Without a configuration file, `serve` uses the folder of the adapter's file, or the current folder if the adapter is a module or a program. `call` and Go programs use their current folder.",
			home: userfile.ExpandFolder, slot: in(func(s *Settings) *string { return &s.Directory }),
		},
		{
			Name: "worker_directory", Kind: Choice, Default: "shared", Choices: []string{"shared", "private"}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Whether workers share their working folder. With shared, all workers run in `directory`. With private, each worker runs in a new folder of its own, which starts empty and is removed with the worker. That folder lies beside the host's sockets, often in memory, so keep its files small.",
			slot: in(func(s *Settings) *string { return &s.WorkerDirectory }),
		},
		{
			Name: "env", Aliases: []Alias{{"adapter_env", Own}, {"python_extra_env", Own}}, Kind: TextMap, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text:  "Extra environment variables for the workers, as a map, as K=v,L=w, or as a JSON object. `env.K=v` sets a single variable. A pool's own variables are added to those that are set for all pools.",
			check: checkEnv, slot: over(func(s *Settings) *map[string]string { return &s.Env }),
		},
		{
			Name: "inherit_env", Kind: Texts, Default: "*", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text:  "The variables of the host's environment that workers inherit. In a name, * stands for any text, and a leading ! excludes the variable. Workers always get what Python needs, such as PATH, HOME, the locale, TMPDIR and the variables of GPUs. They never get the host's knobs, its join token, or the variables of systemd and go-plugin. A sandbox gets only PATH, Python's paths, the locale, and what is named here by more than *.",
			check: checkInherited, slot: in(func(s *Settings) *[]string { return &s.InheritEnv }),
		},
		{
			Name: "requirements", Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers, home: userfile.Expand,
			Text: "The path of a requirements.txt. If this knob, `packages` or `project` is set, the workers run in an environment that is built for them, from the interpreter that the knob `python` names.",
			slot: in(func(s *Settings) *string { return &s.Requirements }),
		},
		{
			Name: "packages", Kind: Texts, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Packages to install into the environment that is built for the workers, written as for pip.",
			slot: in(func(s *Settings) *[]string { return &s.Packages }),
		},
		{
			Name: "project", Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers, home: userfile.Expand,
			Text: "A folder with a pyproject.toml. Its dependencies are installed into the environment that is built for the workers, which import the project from its folder.",
			slot: in(func(s *Settings) *string { return &s.Project }),
		},
		{
			Name: "environment_dir", Kind: Text, Scope: OfPool, Layer: layer, Effect: ByWorkers, home: userfile.Expand,
			Text: "The folder that holds the environments that are built for workers. If it's empty, it's snakepit/environments in the user's cache folder. Deployed pools use deploy/environments in the data directory, unless this names a folder that the host may write to.",
			slot: in(func(s *Settings) *string { return &s.EnvironmentDir }),
		},
		{
			Name: "adapter_args", Kind: ValueMap, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text:  "Arguments for the constructor of the adapter's class, as a map, as a=1,b=2, or as a JSON object. `adapter_args.a=1` sets a single argument. The constructor's type hints convert and check the values. A pool's own arguments are added to those that are set for all pools.",
			check: checkArguments, slot: over(func(s *Settings) *map[string]string { return &s.AdapterArgs }),
		},
		{
			Name: "pool_profile", Kind: Choice, Default: "standard", Choices: []string{"standard", modelProfile}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "A named set of values for a pool. With model, `cancel_grace`, `start_timeout`, `blas_threads` and a few more suit workers that load slowly and spend long in native code. A knob that you set yourself overrides the profile.",
			slot: in(func(s *Settings) *string { return &s.PoolProfile }),
		},
		{
			Name: "worker_profile", Aliases: []Alias{{"default_worker_profile", Own}}, Kind: Choice, Default: "auto", Choices: []string{"auto", "process", "thread"}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How a worker runs its calls. With process, it runs one call at a time. With thread, it runs `slots` calls at once on threads, 10 by default. With auto, it runs as many at once as the adapter's class says.",
			slot: in(func(s *Settings) *string { return &s.WorkerProfile }),
		},
		{
			Name: "slots", Aliases: []Alias{{"threads_per_worker", Own}, {"config_default_threads_per_worker", Own}}, Kind: Int, Default: "auto", Min: "1", Max: "1024", Words: []Word{{"auto", 0}}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How many calls a worker runs at once. With auto, `worker_profile` decides.",
			slot: in(func(s *Settings) *int { return &s.Slots }),
		},
		{
			Name: "blas_threads", Aliases: []Alias{{"python_thread_limits_openblas", Own}, {"python_thread_limits_omp", Own}, {"python_thread_limits_mkl", Own}, {"python_thread_limits_numexpr", Own}},
			Kind: Int, Default: written(defaults.BLASThreads), Min: "1", Max: "1024", Words: []Word{{"unlimited", -1}}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How many threads BLAS and OpenMP libraries may start in a worker. With unlimited, they start one thread for each CPU, in every worker. If you or `pool_profile` set it, it also limits onnxruntime and tokenizers. It sets OPENBLAS_NUM_THREADS, OMP_NUM_THREADS, MKL_NUM_THREADS, NUMEXPR_NUM_THREADS and VECLIB_MAXIMUM_THREADS, unless the host's environment or `env` has the variable already.",
			slot: in(func(s *Settings) *int { return &s.BLASThreads }),
		},
		{
			Name: "gpus_per_worker", Kind: Number, Default: "0", Min: "0", Max: "64", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text:  "How many GPUs each worker gets for itself, through CUDA_VISIBLE_DEVICES. With a fraction such as 0.25, workers of any pool share a GPU until their fractions add up to 1; the fraction does not limit their memory. With 0, every worker sees all GPUs.",
			check: checkGPUs, slot: in(func(s *Settings) *float64 { return &s.GPUsPerWorker }),
		},
		{
			Name: "lane", Kind: Choice, Default: "auto", Choices: []string{"auto", "local", "grpc"}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "The connection over which calls reach a worker. local is a Unix socket, and grpc is a gRPC stream. auto takes the fastest connection that the worker offers.",
			slot: in(func(s *Settings) *string { return &s.Lane }),
		},
		{
			Name: "shared_memory", Kind: Bytes, Default: "64MiB", Min: "0", Max: "1GiB", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How much memory each worker shares with the host for large arguments, and as much again for large results. Only the part that is in use takes up RAM. Data that doesn't fit goes through the socket. 0 turns it off. Linux only.",
			slot: in(func(s *Settings) *int64 { return &s.SharedMemory }),
		},
		{
			Name: "shared_memory_threshold", Kind: Bytes, Default: "64KiB", Min: "4KiB", Max: "256MiB", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Arguments and results of at least this size go through `shared_memory`. Chunks and calls of host tools always go through the socket.",
			slot: in(func(s *Settings) *int64 { return &s.SharedMemoryThreshold }),
		},
		{
			Name: "stop_timeout", Aliases: []Alias{{"graceful_shutdown_timeout_ms", Milliseconds}}, Kind: Duration, Default: written(defaults.StopTimeout), Min: "1ms", Max: "1h", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How long a worker may take to stop when it's asked to. After that it gets SIGTERM, and half a second later SIGKILL.",
			slot: in(func(s *Settings) *time.Duration { return &s.StopTimeout }),
		},
		{
			Name: "probe_timeout", Kind: Duration, Default: written(defaults.ProbeTimeout), Min: "1ms", Max: "1h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long a worker may stay stopped by a signal such as SIGSTOP. After that it's killed, and its calls fail with worker_hung.",
			slot: in(func(s *Settings) *time.Duration { return &s.ProbeTimeout }),
		},
	}
}

func sizeKnobs() []Knob {
	const layer = "scale"
	return []Knob{
		{
			Name: "pool_size", Aliases: []Alias{{"workers", Own}, {"default_pool_size", Own}}, Kind: Int, Default: written(defaults.PoolSize), Min: "1", Max: "10000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many workers the pool has. If the pool can grow and shrink, this is the number that it starts with.",
			slot: in(func(s *Settings) *int { return &s.PoolSize }),
		},
		{
			Name: "max_workers", Aliases: []Alias{{"pool_max_workers", Own}}, Kind: Int, Default: "10000", Min: "1", Max: "10000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "An upper limit for `pool_size` and `max_size`. A larger value of those knobs is reduced to this limit, with a warning.",
			slot: in(func(s *Settings) *int { return &s.MaxWorkers }),
		},
		{
			Name: "min_size", Kind: Int, Default: "auto", Min: "0", Max: "10000", Words: []Word{{"auto", -1}}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many workers the pool keeps when it has nothing to do. It may be 0. With auto, it's `pool_size`.",
			slot: in(func(s *Settings) *int { return &s.MinSize }),
		},
		{
			Name: "max_size", Kind: Int, Default: "off", Min: "1", Max: "10000", Words: []Word{{"off", 0}}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many workers the pool may grow to while calls are waiting. With off, the pool's size is fixed.",
			slot: in(func(s *Settings) *int { return &s.MaxSize }),
		},
		{
			Name: "spare_workers", Kind: Int, Default: "0", Min: "0", Max: "10000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many started workers the pool keeps in reserve, in addition to those that serve calls. When a worker dies, a spare worker takes its place at once. Each needs as much memory and as many GPUs as any other worker.",
			slot: in(func(s *Settings) *int { return &s.SpareWorkers }),
		},
		{
			Name: "scale_up_delay", Kind: Duration, Default: written(defaults.ScaleUpDelay), Min: "1ms", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "The pool grows when a call has waited for a worker for this long.",
			slot: in(func(s *Settings) *time.Duration { return &s.ScaleUpDelay }),
		},
		{
			Name: "idle_timeout", Kind: Duration, Default: written(defaults.IdleTimeout), Min: "10ms", Max: "720h", Words: forever(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A worker that has had no call for this long is stopped, as long as the pool has more than `min_size` workers.",
			slot: in(func(s *Settings) *time.Duration { return &s.IdleTimeout }),
		},
	}
}

func scheduleKnobs() []Knob {
	const layer = "pool"
	return []Knob{
		{
			Name: "queue_size", Aliases: []Alias{{"pool_max_queue_size", Own}, {"max_queue_size", Own}}, Kind: Int, Default: written(defaults.QueueSize), Min: "0", Max: "1000000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many calls may wait for a worker. In a full queue, the newest call of the queue name with the most waiting calls fails with queue_full.",
			slot: in(func(s *Settings) *int { return &s.QueueSize }),
		},
		{
			Name: "queue_timeout", Aliases: []Alias{{"pool_queue_timeout", Milliseconds}, {"checkout_timeout", Milliseconds}}, Kind: Duration, Default: written(defaults.QueueTimeout), Min: "1ms", Max: "24h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long a call may wait for a worker. After that it fails with queue_timeout.",
			slot: in(func(s *Settings) *time.Duration { return &s.QueueTimeout }),
		},
		{
			Name: "affinity", Kind: Choice, Default: "auto", Choices: []string{"auto", "hint", "home", "strict_queue", "strict_fail_fast"}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "What the calls of a new session do while the session's worker is busy. With hint, they take any free worker. With home and strict_queue, they wait. With strict_fail_fast, they fail with worker_busy. If the worker dies, a session with hint or home moves to another worker, but the calls of a strict session fail. With auto, the adapter decides, and its default is home if it has session hooks, and hint otherwise.",
			slot: in(func(s *Settings) *string { return &s.Affinity }),
		},
		{
			Name: "weights", Kind: Counts, Min: "1", Max: "100", Scope: OfPool, Layer: layer, Effect: Live,
			Text:  "The share of the pool's slots that each queue name gets while calls are waiting, as a map, as a:2,b:3, or as a JSON object. `weights.a=2` sets a single weight. A name that isn't listed has the weight 1.",
			check: checkCallers, slot: over(func(s *Settings) *map[string]int { return &s.Weights }),
		},
		{
			Name: "prefetch", Kind: Int, Default: "0", Min: "0", Max: "64", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many calls a worker gets in advance, beyond its slots, so that it needn't wait for its next call. Such a call is stuck if the call before it is slow. If the worker dies first, the call is tried again; that needs Linux, and a worker that takes its calls without gRPC, as the SDK's do. With 0, `auto_prefetch` decides.",
			slot: in(func(s *Settings) *int { return &s.Prefetch }),
		},
		{
			Name: "auto_prefetch", Kind: Bool, Default: "true", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Whether workers get a few calls in advance while calls take far less than a millisecond. The host takes these calls back if the running call turns out to be slow, or if the worker dies. It needs Linux and workers with one slot, and is off with `lane: grpc` or `crash_barrier_error_types`. Streams, jobs, nested calls and calls with more than 16 KiB of arguments aren't sent in advance.",
			slot: in(func(s *Settings) *bool { return &s.AutoPrefetch }),
		},
	}
}

func callKnobs() []Knob {
	const layer = "call"
	return []Knob{
		{
			Name: "timeout_profile", Kind: Choice, Default: "standard", Choices: profileNames(), Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "A named set of values for `call_timeout`, `stream_timeout` and `queue_timeout`. A knob that you set yourself overrides the profile.",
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
			}, Kind: Duration, Default: written(defaults.CallTimeout), Min: "1ms", Max: "720h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The deadline of a call whose caller gives none. It includes the time in the queue. Unless you set it or a `timeout_profile`, the `timeout` of an interpreter's cell is added to it, up to `stream_timeout`.",
			slot: in(func(s *Settings) *time.Duration { return &s.CallTimeout }),
		},
		{
			Name: "stream_timeout", Aliases: []Alias{{"pool_streaming_timeout", Milliseconds}, {"grpc_worker_stream_timeout", Milliseconds}},
			Kind: Duration, Default: written(defaults.StreamTimeout), Min: "1ms", Max: "720h", Words: forever(), Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The deadline of a stream whose caller gives none. It includes the time in the queue. It's also the most that an interpreter's cell can ask for.",
			slot: in(func(s *Settings) *time.Duration { return &s.StreamTimeout }),
		},
		{
			Name: "cancel_grace", Kind: Duration, Default: written(defaults.CancelGrace), Min: "1ms", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long a cancelled tool may take to stop. After that its worker is killed and replaced. The tool gets more time if other threads of its worker are computing.",
			slot: in(func(s *Settings) *time.Duration { return &s.CancelGrace }),
		},
		{
			Name: "neighbour_grace", Kind: Duration, Default: written(defaults.NeighbourGrace), Min: "0s", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "When a worker must be killed because of one call, its other calls get this much time to finish. With 0, they fail at once.",
			slot: in(func(s *Settings) *time.Duration { return &s.NeighbourGrace }),
		},
		{
			Name: "max_payload", Kind: Bytes, Default: formatBytes(defaults.MaxPayload), Min: "1KiB", Max: "256MiB", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "The largest size of a call's arguments, of a chunk or of a result. Anything larger fails with payload_too_large.",
			slot: in(func(s *Settings) *int64 { return &s.MaxPayload }),
		},
		{
			Name: "edition", Kind: Int, Default: "2", Min: "1", Max: "2", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "The edition of the Python SDK's rules that the adapter expects, as `snakepit.edition` states it in code. This version has only edition 2, and refuses 1.",
			slot: in(func(s *Settings) *int { return &s.Edition }),
		},
		{
			Name: "strict_results", Kind: Bool, Default: "true", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "What happens if a result has a value that can't be encoded. With true, the call fails, and the error has the value's path. With false, a marker takes the value's place.",
			slot: in(func(s *Settings) *bool { return &s.StrictResults }),
		},
		{
			Name: "filter_results", Kind: Bool, Default: "true", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Whether a Python tool's results have only the fields that its return hint declares. With false, every caller also gets the other fields that the tool returns, so return nothing that a caller mustn't see.",
			slot: in(func(s *Settings) *bool { return &s.FilterResults }),
		},
		{
			Name: "check_results", Kind: Bool, Default: "true", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Whether a Python tool's results and chunks are checked against its return hint, for every caller. With true, a call whose result doesn't fit fails with invalid_result, and the error has the value's path. With false, callers may get values of other types than the tool's schema says.",
			slot: in(func(s *Settings) *bool { return &s.CheckResults }),
		},
		{
			Name: "result_aliases", Kind: Bool, Default: "false", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How the fields of pydantic models are named in results and output schemas, for every caller. With true, they have their aliases, as in FastAPI. With false, they have their names in Python, unless the model sets serialize_by_alias.",
			slot: in(func(s *Settings) *bool { return &s.ResultAliases }),
		},
		{
			Name: "host_tool_limit", Kind: Int, Default: written(defaults.HostToolLimit), Min: "1", Max: "100000", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many calls from workers to host tools, which are Go functions, may run at once. Further calls are refused.",
			slot: in(func(s *Settings) *int { return &s.HostToolLimit }),
		},
	}
}

func sessionKnobs() []Knob {
	const layer = "session"
	return []Knob{
		{
			Name: "session_ttl", Aliases: []Alias{{"session_default_ttl", Own}}, Kind: Duration, Default: written(defaults.SessionTTL), Min: "1ms", Max: "8760h", Words: forever(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A session ends, and its data is deleted, when it has had no call for this long. A new value also holds for the sessions that exist. Unless you set it, only sessions without data end, and the sessions of MCP connections. A session with a memory, state, saved bytes or a waiting job then gives up its worker, and keeps what is stored.",
			slot: in(func(s *Settings) *time.Duration { return &s.SessionTTL }),
		},
		{
			Name: "expired_sessions", Kind: Choice, Default: "reopen", Choices: []string{"reopen", "refuse"}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "What happens to a call whose session has expired. With reopen, the call opens a new session with the same id. With refuse, it fails with session_expired. The host remembers only the ids that expired most recently, 10,000 by default.",
			slot: in(func(s *Settings) *string { return &s.ExpiredSessions }),
		},
		{
			Name: "max_sessions", Aliases: []Alias{{"session_max_sessions", Own}}, Kind: Int, Default: written(defaults.MaxSessions), Min: "1", Max: "1000000", Words: []Word{{"unlimited", 1_000_000}, {"infinity", 1_000_000}}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many sessions may be open, in a cluster on all nodes together. Sleeping sessions count, and expired ones don't. A call that would open another fails with session_quota. The status warns from four fifths on.",
			slot: in(func(s *Settings) *int { return &s.MaxSessions }),
		},
		{
			Name: "session_share_per_token", Kind: Number, Default: written(defaults.SessionSharePerToken), Min: "0.000001", Max: "1", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The part of `max_sessions`, and of `max_memory_store`, that the sessions of one token or JWT subject may take. Beyond it, a call that would open a session or enlarge a checkpoint fails with session_quota. A token that operates all pools has no such limit.",
			slot: in(func(s *Settings) *float64 { return &s.SessionSharePerToken }),
		},
	}
}
