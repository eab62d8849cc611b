package config

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/defaults"
)

func memoryKnobs() []Knob {
	const layer = "session"
	return []Knob{
		{
			Name: "session_durability", Kind: Choice, Default: "sync", Choices: []string{"sync", "async"}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "When a call that has asked for ctx.session.memory is answered. With sync, it's answered when its checkpoint is on this node's disk, and in a cluster also on those of other nodes, as `memory_copies` says. With async, it's answered at once, and a failure loses the calls since the last checkpoint. Unless you set it, a local session has async, so that it goes on when its node is cut off.",
			slot: in(func(s *Settings) *string { return &s.SessionDurability }),
		},
		{
			Name: "checkpoint_interval", Kind: Duration, Default: written(defaults.CheckpointInterval), Min: "1ms", Max: "24h", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How long a change of a session's memory waits for its checkpoint, if no answer waits for it, as with `session_durability` async.",
			slot: in(func(s *Settings) *time.Duration { return &s.CheckpointInterval }),
		},
		{
			Name: "sleep_after", Kind: Duration, Default: written(defaults.SleepAfter), Min: "1ms", Max: "8760h", Words: forever(), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "A session's memory leaves its worker when the session has had no call for this long. The next call loads it from its checkpoint. Unless you set it, an interpreter with a variable that can't be saved stays awake until memory or workers run short. That is when `max_session_workers` or `max_session_workers_per_token` is reached, or less than a quarter of the machine's or the container's memory is left. The longest idle session goes first, and a burst of new sessions can exceed these two knobs until it has left.",
			slot: in(func(s *Settings) *time.Duration { return &s.SleepAfter }),
		},
		{
			Name: "move_after", Kind: Duration, Default: written(defaults.MoveAfter), Min: "1ms", Max: "24h", Words: append(forever(), Word{"auto", time.Duration(0)}), Scope: OfPool, Layer: layer, Effect: Live,
			Text: "When a call of a session with a memory has waited this long for its busy home, the session moves to a free worker. With infinity it stays, and auto stands for the default. While workers are seldom free, a session that has moved often waits longer each time. A pool with a `max_size` grows for calls that have waited this long.",
			slot: in(func(s *Settings) *time.Duration { return &s.MoveAfter }),
		},
		{
			Name: "max_session_memory", Kind: Bytes, Default: formatBytes(defaults.MaxSessionMemory), Min: "1KiB", Max: "1TiB", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "The largest size of the checkpoint of one session's memory. A larger checkpoint is refused with payload_too_large, and the session keeps its last one.",
			slot: in(func(s *Settings) *int64 { return &s.MaxSessionMemory }),
		},
		{
			Name: "max_memory_store", Kind: Bytes, Default: "64GiB", Min: "1KiB", Max: "1024TiB", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How much disk space the checkpoints of all sessions may take on this node, including the copies that it keeps for other nodes. A checkpoint that doesn't fit is refused with disk_full.",
			slot: in(func(s *Settings) *int64 { return &s.MaxMemoryStore }),
		},
		{
			Name: "memory_copies", Kind: Int, Default: "2", Min: "2", Max: "5", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many nodes of a cluster keep each checkpoint of a session's memory. To survive the loss of two nodes at once, a cluster needs three copies and five nodes. Give all nodes the same value.",
			slot: in(func(s *Settings) *int { return &s.MemoryCopies }),
		},
	}
}
