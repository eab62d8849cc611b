package host

import (
	"github.com/snakepit-go/snakepit/host/balance"
	"github.com/snakepit-go/snakepit/host/breaker"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/stats"
)

// These are the configuration and the state of pools, under the names that programs use.

//nolint:revive // each type is documented where it's declared
type (
	Barrier        = pool.Barrier
	Breaker        = breaker.Config
	BreakerState   = breaker.State
	BreakerStatus  = breaker.Status
	Bucket         = stats.Bucket
	Event          = pool.Event
	EventKind      = pool.EventKind
	Heartbeat      = pool.Heartbeat
	Histogram      = stats.Histogram
	PoolChange     = pool.Change
	PoolConfig     = pool.Config
	PoolStatus     = pool.Status
	Recycle        = pool.Recycle
	RecycleCause   = pool.RecycleCause
	ReloadProgress = pool.ReloadProgress
	Retry          = pool.Retry
	Scale          = pool.Scale
	WorkerState    = pool.WorkerState
	WorkerStatus   = pool.WorkerStatus
)

// The constants of these types.
const (
	BreakerClosed       = breaker.Closed
	BreakerOpen         = breaker.Open
	BreakerHalfOpen     = breaker.HalfOpen
	EventWorkerReady    = pool.EventWorkerReady
	EventWorkerDied     = pool.EventWorkerDied
	EventWorkerKilled   = pool.EventWorkerKilled
	EventWorkerHung     = pool.EventWorkerHung
	EventWorkerTainted  = pool.EventWorkerTainted
	EventWorkerRecycled = pool.EventWorkerRecycled
	EventStartFailed    = pool.EventStartFailed
	EventPoolGrown      = pool.EventPoolGrown
	EventPoolShrunk     = pool.EventPoolShrunk
	EventPoolReloaded   = pool.EventPoolReloaded
	EventReloadFailed   = pool.EventReloadFailed
	EventQueueFull      = pool.EventQueueFull
	EventCallRetried    = pool.EventCallRetried
	EventBreakerOpened  = pool.EventBreakerOpened
	EventBreakerHalf    = pool.EventBreakerHalf
	EventBreakerClosed  = pool.EventBreakerClosed
	WorkerStarting      = pool.WorkerStarting
	WorkerSpare         = pool.WorkerSpare
	WorkerReady         = pool.WorkerReady
	WorkerDraining      = pool.WorkerDraining
	WorkerStopping      = pool.WorkerStopping
	WorkerDead          = pool.WorkerDead
	RecycleAge          = pool.RecycleAge
	RecycleCalls        = pool.RecycleCalls
	RecycleMemory       = pool.RecycleMemory
	RecycleReload       = pool.RecycleReload
)

// These are the results of [Host.Balance].

//nolint:revive // each type is documented where it's declared
type (
	Balance  = balance.Balance
	Kept     = balance.Kept
	LeftOut  = balance.LeftOut
	NodeRoom = balance.NodeRoom
	Shift    = balance.Shift
)
