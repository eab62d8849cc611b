package config

import (
	"time"

	"github.com/snakepit-go/snakepit/host/userfile"
)

func startKnobs() []Knob {
	const layer = "start"
	return []Knob{
		{
			Name: "start", Kind: Choice, Default: "exec", Choices: []string{"exec", "fork"}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "exec: each worker imports its adapter itself. fork: workers are forked from a process that has imported it, which saves time and memory. Linux only.",
			slot: in(func(s *Settings) *string { return &s.Start }),
		},
		{
			Name: "start_timeout", Aliases: []Alias{
				{"pool_startup_timeout", Milliseconds}, {"worker_ready_timeout", Milliseconds}, {"grpc_server_ready_timeout", Milliseconds},
			}, Kind: Duration, Default: "1m", Min: "10ms", Max: "24h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long a worker may take to start, including the adapter's setup.",
			slot: in(func(s *Settings) *time.Duration { return &s.StartTimeout }),
		},
		{
			Name: "start_batch_size", Aliases: []Alias{{"startup_batch_size", Own}, {"pool_startup_batch_size", Own}}, Kind: Int, Default: "unlimited", Min: "1", Max: "10000", Words: unlimited(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Workers of a pool that start together. unlimited: only launch_limit applies.",
			slot: in(func(s *Settings) *int { return &s.StartBatchSize }),
		},
		{
			Name: "start_batch_delay", Aliases: []Alias{{"startup_batch_delay_ms", Milliseconds}, {"pool_startup_batch_delay_ms", Milliseconds}}, Kind: Duration, Default: "0s", Min: "0s", Max: "1h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Pause between two batches.",
			slot: in(func(s *Settings) *time.Duration { return &s.StartBatchDelay }),
		},
		{
			Name: "launch_limit", Kind: Int, Default: "auto", Min: "1", Max: "10000", Words: []Word{{"auto", 0}}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Workers of all pools that start at once. auto: one for each CPU, at least 2.",
			slot: in(func(s *Settings) *int { return &s.LaunchLimit }),
		},
	}
}

func recycleKnobs() []Knob {
	const layer = "recycle"
	return []Knob{
		{
			Name: "max_age", Aliases: []Alias{{"worker_ttl", Own}}, Kind: Duration, Default: "infinity", Min: "1s", Max: "8760h", Words: forever(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A worker is replaced at this age. The new one starts first, then the old one finishes its calls and stops.",
			slot: in(func(s *Settings) *time.Duration { return &s.MaxAge }),
		},
		{
			Name: "max_age_jitter", Kind: Number, Default: "0.1", Min: "0", Max: "1", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Part of max_age by which a worker may be replaced earlier, so that not all are replaced together.",
			slot: in(func(s *Settings) *float64 { return &s.MaxAgeJitter }),
		},
		{
			Name: "max_calls", Aliases: []Alias{{"worker_max_requests", Own}}, Kind: Int, Default: "unlimited", Min: "1", Max: "1000000000", Words: unlimited(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A worker is replaced after this many calls.",
			slot: in(func(s *Settings) *int { return &s.MaxCalls }),
		},
		{
			Name: "max_memory", Aliases: []Alias{{"memory_threshold_mb", Mebibytes}}, Kind: Bytes, Default: "unlimited", Min: "1MiB", Max: "64TiB", Words: unlimitedBytes(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A worker is replaced when its process has more resident memory than this.",
			slot: in(func(s *Settings) *int64 { return &s.MaxMemory }),
		},
		{
			Name: "memory_grace", Kind: Duration, Default: "30s", Min: "1ms", Max: "24h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long calls on a worker above max_memory may go on once its replacement is ready.",
			slot: in(func(s *Settings) *time.Duration { return &s.MemoryGrace }),
		},
	}
}

func limitKnobs() []Knob {
	const layer = "limits"
	return []Knob{
		{
			Name: "limit_memory", Kind: Bytes, Default: "unlimited", Min: "16MiB", Max: "64TiB", Words: unlimitedBytes(), Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Memory of a worker. Its cgroup enforces it for the worker with all that it starts; without a cgroup it applies to the data of each process.",
			slot: in(func(s *Settings) *int64 { return &s.LimitMemory }),
		},
		{
			Name: "limit_open_files", Kind: Int, Default: "unlimited", Min: "16", Max: "1048576", Words: unlimited(), Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Files and sockets that a worker can open.",
			slot: in(func(s *Settings) *int { return &s.LimitOpenFiles }),
		},
		{
			Name: "limit_processes", Kind: Int, Default: "unlimited", Min: "1", Max: "4194304", Words: unlimited(), Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Processes and threads of a worker. Without a cgroup it applies to all processes of the user.",
			slot: in(func(s *Settings) *int { return &s.LimitProcesses }),
		},
		{
			Name: "limit_cpu", Kind: Number, Default: "unlimited", Min: "0.01", Max: "4096", Words: []Word{{"unlimited", 0.0}, {"infinity", 0.0}}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "CPU time of a worker, in CPUs. Only applies with a cgroup.",
			slot: in(func(s *Settings) *float64 { return &s.LimitCPU }),
		},
	}
}

// socketModes are other spellings of them.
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
			Name: "node", Kind: Text, Default: "local", Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkName,
			Text: "Name of the host in lists, logs and errors. Set it for nodes of a cluster: without it they appear by address or id.",
			slot: in(func(s *Settings) *string { return &s.Node }),
		},
		{
			Name: "data_dir", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Folder for the host's state. --data-dir overrides it. Empty: $XDG_STATE_HOME/snakepit, otherwise ~/.local/state/snakepit.",
			home: userfile.ExpandFolder, slot: in(func(s *Settings) *string { return &s.DataDir }),
		},
		{
			Name: "instance", Aliases: []Alias{{"instance_name", Own}}, Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkName,
			Text: "Name of this host, if several use one data_dir. --instance overrides it.",
			slot: in(func(s *Settings) *string { return &s.Instance }),
		},
		{
			Name: "socket", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Path of a second socket of `snakepit serve`, at a fixed place, for clients that can't open the host's own. In a file, relative paths are relative to the file's folder.",
			home: userfile.Expand, slot: in(func(s *Settings) *string { return &s.Socket }),
		},
		{
			Name: "socket_group", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Group of `socket`, by name or number. Its members can then use the host, unless `socket_mode` says otherwise.",
			slot: in(func(s *Settings) *string { return &s.SocketGroup }),
		},
		{
			Name: "socket_mode", Kind: Choice, Default: "0600", Choices: []string{"0600", "0660", "0666"}, Words: socketModes(), Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Who can open `socket`, and so do with the host what its own user can. 0600: its user. 0660: the group too; the default with `socket_group`. 0666: every user.",
			slot: in(func(s *Settings) *string { return &s.SocketMode }),
		},
		{
			Name: "machine_id", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkName,
			Text: "Identity of the machine in the record of processes. Empty: /etc/machine-id.",
			slot: in(func(s *Settings) *string { return &s.MachineID }),
		},
		{
			Name: "log_level", Kind: Choice, Default: "error", Choices: []string{"trace", "debug", "info", "warn", "error", "off"}, Words: []Word{{"warning", "warn"}, {"none", "off"}}, Scope: OfHost, Layer: layer, Effect: Live,
			Text: "Lowest level of log lines that are written, those of workers included.",
			slot: in(func(s *Settings) *string { return &s.LogLevel }),
		},
		{
			Name: "shutdown_timeout", Kind: Duration, Default: "10s", Min: "1ms", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long running calls may go on when the host stops.",
			slot: in(func(s *Settings) *time.Duration { return &s.ShutdownTimeout }),
		},
		{
			Name: "upgrade_wait", Kind: Duration, Default: "30s", Min: "1ms", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long running calls may go on during an upgrade, unless all can be resumed by the new process. Then they fail, and may have run.",
			slot: in(func(s *Settings) *time.Duration { return &s.UpgradeWait }),
		},
		{
			Name: "orphan_grace", Kind: Duration, Default: "10s", Min: "0s", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long workers wait for a new host after theirs has crashed, with their memory. Then they're killed. 0: at once. Needs a data directory.",
			slot: in(func(s *Settings) *time.Duration { return &s.OrphanGrace }),
		},
		{
			Name: "resume_calls", Kind: Bool, Default: "true", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Running calls go on when the host crashes or is upgraded, and their clients wait up to orphan_grace for the next host. false: they fail at once.",
			slot: in(func(s *Settings) *bool { return &s.ResumeCalls }),
		},
		{
			Name: "result_ttl", Kind: Duration, Default: "10m", Min: "1s", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "For how long after its end a call's id gives its result again, instead of another run.",
			slot: in(func(s *Settings) *time.Duration { return &s.ResultTTL }),
		},
		{
			Name: "result_memory", Kind: Bytes, Default: "64MiB", Min: "1KiB", Max: "64GiB", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Memory for such results. The id of one that doesn't fit gives outcome_unknown, and still no other run.",
			slot: in(func(s *Settings) *int64 { return &s.ResultMemory }),
		},
		{
			Name: "stop_after", Kind: Duration, Default: "10s", Min: "1ms", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long a worker stays frozen after its host's lease has ended. Then it's killed.",
			slot: in(func(s *Settings) *time.Duration { return &s.StopAfter }),
		},
		{
			Name: "isolation", Kind: Choice, Default: "none", Choices: []string{"none", "pidns"}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "pidns: workers run in a PID namespace, which ends as a whole even if host, shim and guard are killed at once. Linux only; needs root or CAP_SYS_ADMIN.",
			slot: in(func(s *Settings) *string { return &s.Isolation }),
		},
		{
			Name: "cgroups", Kind: Choice, Default: "auto", Choices: []string{"auto", "off"}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "auto: each worker has its own cgroup if cgroup v2 is writable, so that all that it started can be ended.",
			slot: in(func(s *Settings) *string { return &s.Cgroups }),
		},
	}
}
