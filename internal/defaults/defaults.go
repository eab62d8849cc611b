// Package defaults has the default values of those knobs (settings) that code outside internal/config also needs; the engine,
// for example, uses them for config fields that are zero. The table of knobs in internal/config takes these values from here,
// and defines all other defaults itself. Each constant is named after its knob. Sizes are in bytes.
package defaults

import "time"

// Defaults for the host as a whole.
const (
	Node                 = "local"
	CallTimeout          = 30 * time.Second
	StreamTimeout        = 15 * time.Minute
	ShutdownTimeout      = 10 * time.Second
	UpgradeWait          = 30 * time.Second
	SessionTTL           = time.Hour
	MaxSessions          = 100_000
	SessionSharePerToken = 0.5
	SaveTimeout          = 5 * time.Second
	MaxSaved             = 1 << 20
	HostToolLimit        = 256
	ResultTTL            = 10 * time.Minute
	ResultMemory         = 64 << 20
	MaxCallIDs           = 1_000_000
	StopAfter            = 10 * time.Second
	ProbeTimeout         = 2 * time.Second
	MCPName              = "snakepit"
	MCPLog               = "operators"
	JWTAudienceClaim     = "aud"
)

// Defaults for a pool and its workers.
const (
	PoolSize                  = 2
	QueueSize                 = 1000
	QueueTimeout              = 5 * time.Second
	StartTimeout              = time.Minute // imports of machine learning libraries are slow
	StopTimeout               = 2 * time.Second
	CancelGrace               = 500 * time.Millisecond
	NeighbourGrace            = 2 * time.Second
	MaxPayload                = 256 << 20
	BLASThreads               = 1
	MaxSessionWorkers         = 512
	MaxSessionWorkersPerToken = 64
	ScaleUpDelay              = 100 * time.Millisecond
	IdleTimeout               = time.Minute
	MaxAgeJitter              = 0.1
	MemoryGrace               = 30 * time.Second
)

// Defaults for how a pool detects and handles failures: retries, the circuit breaker and heartbeats.
const (
	RetryMaxAttempts    = 3
	RetryBackoff        = 20 * time.Millisecond
	RetryMaxDelay       = 2 * time.Second
	RetryJitter         = 0.25
	CrashBarrierRetries = 1
	BreakerThreshold    = 5
	BreakerReset        = 30 * time.Second
	BreakerProbes       = 1
	HeartbeatInterval   = 2 * time.Second
	HeartbeatTimeout    = 10 * time.Second
	HeartbeatMaxMissed  = 3
)

// Defaults for session memory.
const (
	CheckpointInterval = 5 * time.Second
	SleepAfter         = 10 * time.Minute
	MoveAfter          = 20 * time.Millisecond
	MaxSessionMemory   = 4 << 30
)

// QuorumWait is how long a session's call waits while its node has no lease, as during a leader election. The value is for
// the default of the knob "timing", with which an election takes one second.
const QuorumWait = 2 * time.Second

// CrashBarrierExitCodes returns the exit codes of SIGSEGV, SIGABRT and SIGKILL, in a new slice.
func CrashBarrierExitCodes() []int { return []int{139, 134, 137} }
