// Package defaults has each knob's default that code outside host/config needs too, such as the engine for a field
// that is zero. The table in host/config reads it from here, and has all other defaults itself. A constant has the name of
// its knob. Sizes are in bytes.
package defaults

import "time"

// The host.
const (
	Node             = "local"
	CallTimeout      = 30 * time.Second
	StreamTimeout    = 15 * time.Minute
	ShutdownTimeout  = 10 * time.Second
	UpgradeWait      = 30 * time.Second
	SessionTTL       = time.Hour
	MaxSessions      = 10_000
	SaveTimeout      = 5 * time.Second
	MaxSaved         = 1 << 20
	HostToolLimit    = 256
	ResultTTL        = 10 * time.Minute
	ResultMemory     = 64 << 20
	MaxCallIDs       = 1_000_000
	StopAfter        = 10 * time.Second
	ProbeTimeout     = 2 * time.Second
	MCPName          = "snakepit"
	MCPLog           = "operators"
	JWTAudienceClaim = "aud"
)

// A pool and its workers.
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

// A pool's failures.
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

// The memory of sessions.
const (
	CheckpointInterval = 5 * time.Second
	SleepAfter         = 10 * time.Minute
	MaxSessionMemory   = 4 << 30
)

// QuorumWait is how long a session's call waits on a node without a lease, with the knob timing at its default: an
// election takes one second then.
const QuorumWait = 2 * time.Second

// CrashBarrierExitCodes returns the exit codes of SIGSEGV, SIGABRT and SIGKILL, in a new slice.
func CrashBarrierExitCodes() []int { return []int{139, 134, 137} }
