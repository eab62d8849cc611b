package checkpoint

import (
	"cmp"
	"time"

	"github.com/snakepit-go/snakepit/internal/defaults"
)

// ToolPrefix begins the name of each tool of proto/MEMORY.md, the host's and the worker's.
const ToolPrefix = "snakepit.memory."

// The worker's tools that write and read a checkpoint.
const (
	SaveTool = ToolPrefix + "save"
	LoadTool = ToolPrefix + "load"
)

// Settings are a pool's knobs for the memory of its sessions.
type Settings struct {
	Sync       bool          // a call is answered only when its checkpoint is stored
	Interval   time.Duration // without Sync, how long a change waits for its checkpoint; zero: 5 s
	SleepAfter time.Duration // how long an unused session stays in its worker; zero: 10 min; negative: for ever
	// MoveAfter is how long a call waits for a busy home before its session moves to a free worker; zero: until
	// the call would fail; negative: for ever.
	MoveAfter time.Duration
	Limit     int64 // bytes of one session's checkpoint; zero: 4 GiB
	// KeepPartial keeps a session whose checkpoint lacks a variable awake beyond SleepAfter, until memory or workers run short.
	KeepPartial bool
}

// WithDefaults fills in what is zero.
func (s Settings) WithDefaults() Settings {
	s.Interval = cmp.Or(s.Interval, defaults.CheckpointInterval)
	s.SleepAfter = cmp.Or(s.SleepAfter, defaults.SleepAfter)
	s.Limit = cmp.Or(s.Limit, defaults.MaxSessionMemory)
	return s
}

// SealTime is what the last checkpoints of a host that stops may take.
func SealTime(shutdownTimeout time.Duration) time.Duration {
	return max(shutdownTimeout, 30*time.Second)
}
