package config

import "time"

func sandboxKnobs() []Knob {
	const layer = "sandbox"
	return []Knob{
		{
			Name: sandboxKnob, Kind: Bool, Default: "false", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Whether the adapter's code is confined: it reads Python and its packages, writes a folder of its own, and reaches no network, no other process and nothing of the host. It's on for `builtin:interpreter`, and when another sandbox knob is set, unless it's turned off by name. In a file, `sandbox: {read: [/srv/data]}` sets `sandbox_read` and turns it on. It's refused off Linux, for an exec: adapter, with `gpus_per_worker`, and with a debugger's port.",
			slot: in(func(s *Settings) *bool { return &s.Sandbox }),
		},
		{
			Name: "sandbox_read", Kind: Texts, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Further files and folders that code in the sandbox may read. None may contain the host's own files. A link that leads out of these paths can't be followed. While a path is missing, no worker starts, and after 2 s calls fail with no_workers.",
			slot: in(func(s *Settings) *[]string { return &s.SandboxRead }),
		},
		{
			Name: "sandbox_preload", Kind: Texts, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "With `start: fork`, installed modules that are imported once for all workers. That happens outside the sandbox, so name only modules that you trust.",
			slot: in(func(s *Settings) *[]string { return &s.SandboxPreload }),
		},
		{
			Name: "sandbox_namespaces", Kind: Choice, Default: "auto", Choices: []string{"auto", "required", "off"}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Whether the sandbox also has namespaces. `auto` uses them where the system allows them. With `required`, the pool doesn't start without them.",
			slot: in(func(s *Settings) *string { return &s.SandboxNamespaces }),
		},
		{
			Name: "sandbox_cpu_time", Kind: Duration, Default: "1m", Min: "1s", Max: "720h", Words: []Word{{"unlimited", Forever}}, Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How much CPU time the processes in a sandbox may use from the start of one call to the start of the next. The time for writing and loading a checkpoint doesn't count, and an idle worker may use 2 % of a CPU. The interpreter's copies for a rollback do count. Unless you set it, it doesn't apply to an interpreter's cell that has a `timeout`.",
			slot: in(func(s *Settings) *time.Duration { return &s.SandboxCPUTime }),
		},
		{
			Name: "sandbox_file_size", Kind: Bytes, Default: "1GiB", Min: "1MiB", Max: "64TiB", Words: unlimitedBytes(), Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How large a file that is written in the sandbox may be.",
			slot: in(func(s *Settings) *int64 { return &s.SandboxFileSize }),
		},
		{
			Name: "sandbox_folder_size", Kind: Bytes, Default: "2GiB", Min: "1MiB", Max: "64TiB", Words: unlimitedBytes(), Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How large all files of one sandbox may be together. The host ends a worker that has more. Each file counts at least 4 KiB, and folders may be nested 100 deep. A session whose files exceed a lowered value can't wake until it's raised again.",
			slot: in(func(s *Settings) *int64 { return &s.SandboxFolderSize }),
		},
		{
			Name: "sandbox_output", Kind: Bytes, Default: "1MiB", Min: "4KiB", Max: "1GiB", Words: unlimitedBytes(), Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "How much code in the sandbox may print or log from the start of one call to the start of the next. The rest is dropped.",
			slot: in(func(s *Settings) *int64 { return &s.SandboxOutput }),
		},
	}
}
