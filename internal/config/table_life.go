package config

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

func startKnobs() []Knob {
	const layer = "start"
	return []Knob{
		{
			Name: "start", Kind: Choice, Default: "exec", Choices: []string{"exec", "fork"}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How workers are started. With exec, each worker imports the adapter itself. With fork, workers are forked from a process that has already imported it, which saves time and memory. fork works only on Linux.",
			slot: in(func(s *Settings) *string { return &s.Start }),
		},
		{
			Name: "start_timeout", Aliases: []Alias{
				{"pool_startup_timeout", Milliseconds}, {"worker_ready_timeout", Milliseconds}, {"grpc_server_ready_timeout", Milliseconds},
			}, Kind: Duration, Default: written(defaults.StartTimeout), Min: "10ms", Max: "24h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long a worker may take to start, including the adapter's setup.",
			slot: in(func(s *Settings) *time.Duration { return &s.StartTimeout }),
		},
		{
			Name: "start_batch_size", Aliases: []Alias{{"startup_batch_size", Own}, {"pool_startup_batch_size", Own}}, Kind: Int, Default: "unlimited", Min: "1", Max: "10000", Words: unlimited(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many workers of the pool start together, as one batch. With unlimited, only `launch_limit` applies.",
			slot: in(func(s *Settings) *int { return &s.StartBatchSize }),
		},
		{
			Name: "start_batch_delay", Aliases: []Alias{{"startup_batch_delay_ms", Milliseconds}, {"pool_startup_batch_delay_ms", Milliseconds}}, Kind: Duration, Default: "0s", Min: "0s", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "The pause between two batches of starting workers.",
			slot: in(func(s *Settings) *time.Duration { return &s.StartBatchDelay }),
		},
		{
			Name: "launch_limit", Kind: Int, Default: "auto", Min: "1", Max: "10000", Words: []Word{{"auto", 0}}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many workers may be starting at once, in all pools together. With auto, it's the number of CPUs, but at least 2.",
			slot: in(func(s *Settings) *int { return &s.LaunchLimit }),
		},
	}
}

func recycleKnobs() []Knob {
	const layer = "recycle"
	return []Knob{
		{
			Name: "max_age", Aliases: []Alias{{"worker_ttl", Own}}, Kind: Duration, Default: "infinity", Min: "1s", Max: "8760h", Words: forever(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A worker is replaced when it reaches this age. The new worker starts first, and then the old one finishes its calls and stops.",
			slot: in(func(s *Settings) *time.Duration { return &s.MaxAge }),
		},
		{
			Name: "max_age_jitter", Kind: Number, Default: written(defaults.MaxAgeJitter), Min: "0", Max: "1", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A worker may be replaced earlier than `max_age` by up to this share of it, so that the workers aren't all replaced at once.",
			slot: in(func(s *Settings) *float64 { return &s.MaxAgeJitter }),
		},
		{
			Name: "max_calls", Aliases: []Alias{{"worker_max_requests", Own}}, Kind: Int, Default: "unlimited", Min: "1", Max: "1000000000", Words: unlimited(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A worker is replaced after it has run this many calls.",
			slot: in(func(s *Settings) *int { return &s.MaxCalls }),
		},
		{
			Name: "max_memory", Aliases: []Alias{{"memory_threshold_mb", Mebibytes}}, Kind: Bytes, Default: "unlimited", Min: "1MiB", Max: "64TiB", Words: unlimitedBytes(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A worker is replaced when its process has more resident memory than this.",
			slot: in(func(s *Settings) *int64 { return &s.MaxMemory }),
		},
		{
			Name: "memory_grace", Kind: Duration, Default: written(defaults.MemoryGrace), Min: "1ms", Max: "24h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long a worker that exceeds `max_memory` may take to finish its calls, once its replacement is ready.",
			slot: in(func(s *Settings) *time.Duration { return &s.MemoryGrace }),
		},
	}
}

func limitKnobs() []Knob {
	const layer = "limits"
	return []Knob{
		{
			Name: "limit_memory", Kind: Bytes, Default: "unlimited", Min: "16MiB", Max: "64TiB", Words: unlimitedBytes(), Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "A hard limit on a worker's memory. With a cgroup, it covers the worker together with all processes that it starts. Without a cgroup, it limits the data of each process separately. With a sandbox the default is 4GiB: a single process then gets MemoryError, and the host ends a worker whose processes have more together. The interpreter's processes may have three times as much together.",
			slot: in(func(s *Settings) *int64 { return &s.LimitMemory }),
		},
		{
			Name: "limit_open_files", Kind: Int, Default: "unlimited", Min: "16", Max: "1048576", Words: unlimited(), Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How many files and sockets a worker may have open. With a sandbox the default is 1024.",
			slot: in(func(s *Settings) *int { return &s.LimitOpenFiles }),
		},
		{
			Name: "limit_processes", Kind: Int, Default: "unlimited", Min: "1", Max: "4194304", Words: unlimited(), Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How many processes and threads a worker may have. Without a cgroup, the limit counts all processes of the user. With a sandbox it counts only the worker's, and the default is 512.",
			slot: in(func(s *Settings) *int { return &s.LimitProcesses }),
		},
		{
			Name: "limit_cpu", Kind: Number, Default: "unlimited", Min: "0.01", Max: "4096", Words: []Word{{"unlimited", 0.0}, {"infinity", 0.0}}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How many CPUs' worth of time a worker may use, such as 0.5. This works only with a cgroup.",
			slot: in(func(s *Settings) *float64 { return &s.LimitCPU }),
		},
	}
}

// socketModes returns the other spellings of the choices of socket_mode, such as 660 and 0o660.
func socketModes() []Word {
	var all []Word
	for _, digits := range []string{"600", "660", "666"} {
		all = append(all, Word{digits, "0" + digits}, Word{"0o" + digits, "0" + digits})
	}
	return all
}

func hostKnobs() []Knob {
	const layer = "host"
	return []Knob{
		{
			Name: "node", Kind: Text, Default: defaults.Node, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkName,
			Text: "The host's name in lists, logs and errors. Set it for each node of a cluster, or else nodes appear by their address or id.",
			slot: in(func(s *Settings) *string { return &s.Node }),
		},
		{
			Name: "data_dir", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The folder for the host's sessions, logs and other state. --data-dir overrides it. If it's empty, it's $XDG_STATE_HOME/snakepit, or ~/.local/state/snakepit without that variable.",
			home: userfile.ExpandFolder, slot: in(func(s *Settings) *string { return &s.DataDir }),
		},
		{
			Name: "instance", Aliases: []Alias{{"instance_name", Own}}, Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkName,
			Text: "A name that keeps this host apart from other hosts with the same `data_dir`. --instance overrides it.",
			slot: in(func(s *Settings) *string { return &s.Instance }),
		},
		{
			Name: "socket", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The path of a second Unix socket for `snakepit serve`. It's for clients that can't open the host's own socket, such as programs of other users. In a configuration file, a relative path starts at that file's folder. Its folder must exist, and mustn't be /run/snakepit, which only the host may enter.",
			home: userfile.Expand, slot: in(func(s *Settings) *string { return &s.Socket }),
		},
		{
			Name: "socket_group", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The group that owns `socket`, by name or number. Its members can then use the host, unless `socket_mode` says otherwise.",
			slot: in(func(s *Settings) *string { return &s.SocketGroup }),
		},
		{
			Name: "socket_mode", Kind: Choice, Default: "0600", Choices: []string{"0600", "0660", "0666"}, Words: socketModes(), Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Who may open `socket`. Anyone who can open it has full control of the host. 0600 allows only the host's user. 0660 also allows the group, and is the default if `socket_group` is set. 0666 allows every user.",
			slot: in(func(s *Settings) *string { return &s.SocketMode }),
		},
		{
			Name: "machine_id", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkName,
			Text: "The id by which the records of processes identify this machine. If it's empty, the id comes from /etc/machine-id. Two nodes count as being on one machine if they have the same id, boot and PID namespace.",
			slot: in(func(s *Settings) *string { return &s.MachineID }),
		},
		{
			Name: "zone", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkName,
			Text: "The name of the machines that may fail together with this node's, such as a rack or an availability zone. A cluster spreads its voters and the copies of each checkpoint over its zones.",
			slot: in(func(s *Settings) *string { return &s.Zone }),
		},
		{
			Name: "log_level", Kind: Choice, Default: "error", Choices: []string{"trace", "debug", "info", "warn", "error", "off"}, Words: []Word{{"warning", "warn"}, {"none", "off"}}, Scope: OfHost, Layer: layer, Effect: Live,
			Text: "The lowest level of log lines that the host writes. It also applies to the lines of workers.",
			slot: in(func(s *Settings) *string { return &s.LogLevel }),
		},
		{
			Name: "shutdown_timeout", Kind: Duration, Default: written(defaults.ShutdownTimeout), Min: "1ms", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long running calls may take to finish when the host stops. Unless you set this knob, the host first waits for running stored jobs that have no further attempt, and serves meanwhile. Those jobs and the saves of sessions then get `stream_timeout` together.",
			slot: in(func(s *Settings) *time.Duration { return &s.ShutdownTimeout }),
		},
		{
			Name: "upgrade_wait", Kind: Duration, Default: written(defaults.UpgradeWait), Min: "1ms", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long an upgrade waits for running calls to finish, unless the new process can resume them all. After that time the calls fail, and may have run. A call that begins during the wait gets the same time, so an upgrade can wait for twice as long. A node's sessions wait for its upgrade for at most 5 minutes. The save and close hooks have the rest of this time, and at least 10 s, in all.",
			slot: in(func(s *Settings) *time.Duration { return &s.UpgradeWait }),
		},
		{
			Name: "orphan_grace", Kind: Duration, Default: "10s", Min: "0s", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long workers keep their memory and wait for a new host after their host has crashed or detached. After that they are killed. With 0, they end together with their host. This needs a data directory.",
			slot: in(func(s *Settings) *time.Duration { return &s.OrphanGrace }),
		},
		{
			Name: "resume_calls", Kind: Bool, Default: "true", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Whether running calls go on when the host crashes or is upgraded. Their clients then wait for the next host, for up to `orphan_grace`. With false, the calls fail at once.",
			slot: in(func(s *Settings) *bool { return &s.ResumeCalls }),
		},
		{
			Name: "result_ttl", Kind: Duration, Default: written(defaults.ResultTTL), Min: "1s", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long after a call's end the host keeps its result, if the call has an id. In that time, a call with the same id gets this result instead of running again.",
			slot: in(func(s *Settings) *time.Duration { return &s.ResultTTL }),
		},
		{
			Name: "result_memory", Kind: Bytes, Default: formatBytes(defaults.ResultMemory), Min: "1KiB", Max: "64GiB", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How much memory the host may use for the results of calls with an id. If a result doesn't fit, a call that repeats its id still doesn't run, and fails with outcome_unknown.",
			slot: in(func(s *Settings) *int64 { return &s.ResultMemory }),
		},
		{
			Name: "results_on_disk", Kind: Bool, Default: "true", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Whether the results of calls with an id are also written to the data directory, unencrypted, so that they outlive a stop of the host. With false, a start removes what was written.",
			slot: in(func(s *Settings) *bool { return &s.ResultsOnDisk }),
		},
		{
			Name: "call_ids", Kind: Choice, Default: "registry", Choices: []string{"registry", "memory"}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Where the ids of calls are kept. With registry, an id runs at most once, and needs a write by a majority of the nodes. With memory it needs no write, and may run again after a stop, a crash or a move. A node with memory also ignores the ids that are in the registry. Give all nodes the same value.",
			slot: in(func(s *Settings) *string { return &s.CallIDs }),
		},
		{
			Name: "max_call_ids", Kind: Int, Default: written(defaults.MaxCallIDs), Min: "1", Max: "100000000", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many ids of calls the host or its cluster remembers at once. Beyond that, a call with a new id fails with rate_limited.",
			slot: in(func(s *Settings) *int { return &s.MaxCallIDs }),
		},
		{
			Name: "stop_after", Kind: Duration, Default: written(defaults.StopAfter), Min: "1ms", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long a worker stays frozen after the lease of its node has ended. After that it's killed.",
			slot: in(func(s *Settings) *time.Duration { return &s.StopAfter }),
		},
		{
			Name: "isolation", Kind: Choice, Default: "none", Choices: []string{"none", "pidns"}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "With pidns, the workers run in a PID namespace of their own. The kernel ends all its processes even if host, shim and guard are killed at once. This works only on Linux, and needs root or CAP_SYS_ADMIN. The pids that tools see then differ from those that `snakepit workers` shows.",
			slot: in(func(s *Settings) *string { return &s.Isolation }),
		},
		{
			Name: "cgroups", Kind: Choice, Default: "auto", Choices: []string{"auto", "off"}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "With auto, each worker gets a cgroup of its own if cgroup v2 is writable. That lets the host end all processes that the worker has started.",
			slot: in(func(s *Settings) *string { return &s.Cgroups }),
		},
	}
}
