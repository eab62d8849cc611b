package telemetry

func sessionMemoryMetrics() []Metric {
	return append(sessionMemoryGauges(), sessionMemoryCounters()...)
}

func sessionMemoryGauges() []Metric {
	return []Metric{
		{
			Name: "snakepit_memory_sessions", Type: Gauge, Unit: "{session}", Labels: []string{"state"},
			Help: "This host's sessions that use ctx.session.memory: awake in a worker, or asleep on disk.",
			read: func(s *Snapshot, out samples) {
				out.value(float64(s.Memory.Awake), "awake")
				out.value(float64(s.Memory.Asleep), "asleep")
			},
		},
		{
			Name: "snakepit_memory_checkpoint_bytes", Type: Gauge, Unit: "By",
			Help: "Sum of the sizes of these sessions' last checkpoints. A chunk that copies share counts for each.",
			read: ofHost(func(s *Snapshot) int64 { return s.Memory.Bytes }),
		},
		{
			Name: "snakepit_memory_unsaved_seconds", Type: Gauge, Unit: "s",
			Help: "Age of the oldest change of a session's memory that no checkpoint has.",
			read: ofHost(func(s *Snapshot) float64 { return s.Memory.OldestUnsaved.Seconds() }),
		},
		{
			Name: "snakepit_memory_unreplicated_sessions", Type: Gauge, Unit: "{session}",
			Help: "This node's sessions whose checkpoint has fewer copies on nodes that are up than memory_copies asks for, or none.",
			read: ofHost(func(s *Snapshot) int { return s.MemoryStore.Unreplicated }),
		},
		{
			Name: "snakepit_memory_missing_sessions", Type: Gauge, Unit: "{session}",
			Help: "Sessions of the whole cluster whose checkpoint no node that is up has.",
			read: ofHost(func(s *Snapshot) int { return s.MemoryStore.Missing }),
		},
		{
			Name: "snakepit_memory_unloadable_sessions", Type: Gauge, Unit: "{session}",
			Help: "This host's sessions whose checkpoint could not be loaded at the last attempt.",
			read: ofHost(func(s *Snapshot) int { return s.Memory.Unloadable }),
		},
		{
			Name: "snakepit_memory_unpicklable_sessions", Type: Gauge, Unit: "{session}",
			Help: "This host's sessions whose checkpoint lacks keys that can't be pickled.",
			read: ofHost(func(s *Snapshot) int { return s.Memory.LackingKeys }),
		},
		{
			Name: "snakepit_memory_store_bytes", Type: Gauge, Unit: "By",
			Help: "Disk space of the checkpoints on this host, with the copies for other nodes.",
			read: ofHost(func(s *Snapshot) int64 { return s.MemoryStore.Bytes }),
		},
		{
			Name: "snakepit_memory_store_limit_bytes", Type: Gauge, Unit: "By",
			Help: "The knob max_memory_store.",
			read: ofHost(func(s *Snapshot) int64 { return s.MemoryStore.Limit }),
		},
		{
			Name: "snakepit_memory_store_used_ratio", Type: Gauge, Unit: "1",
			Help: "The part of max_memory_store that is used, or the part of its share that one token uses, if that is more.",
			read: ofHost(func(s *Snapshot) float64 { return s.StoreUsed }),
		},
		{
			Name: "snakepit_memory_store_checkpoints", Type: Gauge, Unit: "{checkpoint}",
			Help: "Checkpoints on this host, with the copies for other nodes.",
			read: ofHost(func(s *Snapshot) int { return s.MemoryStore.Checkpoints }),
		},
		{
			Name: "snakepit_memory_store_chunks", Type: Gauge, Unit: "{chunk}",
			Help: "Distinct chunks of the checkpoints on this host. Each is a file.",
			read: ofHost(func(s *Snapshot) int { return s.MemoryStore.Chunks }),
		},
	}
}

func sessionMemoryCounters() []Metric {
	return []Metric{
		{
			Name: "snakepit_memory_checkpoints_total", Type: Counter, Unit: "{checkpoint}",
			Help: "Checkpoints that were taken, with those that found no change.",
			read: ofHost(func(s *Snapshot) uint64 { return s.Memory.Checkpoints }),
		},
		{
			Name: "snakepit_memory_failed_checkpoints_total", Type: Counter, Unit: "{checkpoint}",
			Help: "Checkpoints that have failed, for example on a full disk or above max_session_memory.",
			read: ofHost(func(s *Snapshot) uint64 { return s.Memory.FailedCheckpoints }),
		},
		{
			Name: "snakepit_memory_written_bytes_total", Type: Counter, Unit: "By",
			Help: "Bytes of the new chunks and patches that this host's workers have sent.",
			read: ofHost(func(s *Snapshot) uint64 { return s.Memory.WrittenBytes }),
		},
		{
			Name: "snakepit_memory_checkpoint_seconds_total", Type: Counter, Unit: "s",
			Help: "Time for which answers have waited for their checkpoints, from the end of their tools.",
			read: ofHost(func(s *Snapshot) float64 { return s.Memory.CheckpointTime.Seconds() }),
		},
		{
			Name: "snakepit_memory_tool_seconds_total", Type: Counter, Unit: "s",
			Help: "Time that the same calls have spent in their tools.",
			read: ofHost(func(s *Snapshot) float64 { return s.Memory.ToolTime.Seconds() }),
		},
		{
			Name: "snakepit_memory_damaged_chunks_total", Type: Counter, Unit: "{chunk}",
			Help: "Chunks that were found damaged on this host's disk. A cluster repairs them from their copies.",
			read: ofHost(func(s *Snapshot) uint64 { return s.MemoryStore.DamagedChunks }),
		},
		{
			Name: "snakepit_memory_wakes_total", Type: Counter, Unit: "{wake}",
			Help: "Loads of a session's memory into a worker: after sleep, a copy, a move, a reload or a loss.",
			read: ofHost(func(s *Snapshot) uint64 { return s.Memory.Wakes }),
		},
		{
			Name: "snakepit_memory_moves_total", Type: Counter, Unit: "{move}",
			Help: "Sessions that have followed their call from a busy home to a free worker.",
			read: ofHost(func(s *Snapshot) uint64 { return s.Memory.Moves }),
		},
		{
			Name: "snakepit_memory_lost_calls_total", Type: Counter, Unit: "{call}",
			Help: "Ended calls whose changes to a session's memory were lost with a worker.",
			read: ofHost(func(s *Snapshot) uint64 { return s.Memory.LostCalls }),
		},
		{
			Name: "snakepit_memory_uncounted_losses_total", Type: Counter, Unit: "{wake}",
			Help: "Wakes that may lack calls, because the host that counted them was lost too.",
			read: ofHost(func(s *Snapshot) uint64 { return s.Memory.UncountedLosses }),
		},
	}
}
