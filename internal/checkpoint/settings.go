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
	Sync       bool          // a call that has asked for the memory is answered only when its checkpoint is stored
	LocalAsync bool          // Sync doesn't hold for local sessions, whose calls must not need other nodes
	Interval   time.Duration // how long a change waits for its checkpoint if no answer does; zero: 5 s
	SleepAfter time.Duration // how long an unused session stays in its worker; zero: 10 min; negative: for ever
	// MoveAfter is how long a call waits for a busy home before its session moves to a free worker; zero: 20 ms;
	// negative: for ever.
	MoveAfter time.Duration
	Limit     int64 // bytes of one session's checkpoint; zero: 4 GiB
	// KeepPartial keeps a session whose checkpoint lacks a variable awake beyond SleepAfter, until memory or workers run short.
	KeepPartial bool
}

// WithDefaults fills in what is zero.
func (s Settings) WithDefaults() Settings {
	s.Interval = cmp.Or(s.Interval, defaults.CheckpointInterval)
	s.SleepAfter = cmp.Or(s.SleepAfter, defaults.SleepAfter)
	s.MoveAfter = cmp.Or(s.MoveAfter, defaults.MoveAfter)
	s.Limit = cmp.Or(s.Limit, defaults.MaxSessionMemory)
	return s
}

// For returns the settings that hold for a local session or for another, with their defaults.
func (s Settings) For(isLocal bool) Settings {
	s.Sync = s.Sync && (!s.LocalAsync || !isLocal)
	return s.WithDefaults()
}

// An Asker is a run that can tell whether its tool has asked for the session's memory. The answer counts only once the
// run is done, and only if the worker has said that it tracks the dict's askers. proto/MEMORY.md has the rules.
type Asker interface {
	MayHaveAskedForMemory() bool
	// Checkpoint returns the checkpoint that has come with the run's end, as the worker has encoded it; nil: none has.
	Checkpoint() []byte
}

// SealTime is what the last checkpoints of a host that stops may take.
func SealTime(shutdownTimeout time.Duration) time.Duration {
	return max(shutdownTimeout, 30*time.Second)
}
