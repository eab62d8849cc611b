package pool

import (
	"cmp"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
)

// Config describes one pool.
type Config struct {
	Name         string // 1 to 64 bytes of [A-Za-z0-9][A-Za-z0-9_.-]*; empty: "default"
	Command      driver.Command
	Settings     driver.WorkerSettings
	Size         int             // workers; zero: 2
	Spares       int             // started workers beside them that stand by; each takes the place of one that dies
	Scale        Scale           // how the number of workers follows the load; zero: it's Size
	QueueSize    int             // calls that may wait; zero: 1,000; negative: none
	QueueTimeout time.Duration   // how long a call may wait for a worker; zero: 5 s
	Affinity     driver.Affinity // of its sessions' calls; empty: what the adapter asks for, see Pool.Affinity
	Weights      map[string]int  // a caller's share of the slots beside other callers', by its name; absent: 1
	// Spill is how many calls may wait for each slot before a call without a session goes
	// to another node that has the pool; zero: they all stay.
	Spill        int
	Prefetch     int           // calls that a worker is given beyond its slots, so that it needn't wait for the next; zero: none
	AutoPrefetch bool          // without Prefetch, workers that can take calls back are given as many as their speed allows
	StartBatch   int           // workers that start at once; zero: LaunchLimit of the host alone bounds it
	StartDelay   time.Duration // between one batch and the next
	StartTimeout time.Duration // how long a worker may take to start; zero: 60 s
	CancelGrace  time.Duration // how long a cancelled tool may go on before its worker is killed; zero: 500 ms
	// NeighbourGrace is how long the other calls of a worker that must be killed may
	// still take to end; zero: 2 s; negative: not at all.
	NeighbourGrace time.Duration
	SessionTTL     time.Duration // zero: SessionTTL of the host; negative: for ever
	// KeepsData says that nobody has set SessionTTL. A session with data then only gives up its worker after that time,
	// and the time doesn't run while a session's MCP client is connected on standard input. WithDefaults sets it.
	KeepsData      bool
	RefuseExpired  bool    // a call under an expired session's id fails with session_expired, and opens no new session
	JobShare       float64 // the part of the slots that stored jobs may take; they get at least one
	Recycle        Recycle
	Retry          Retry
	Barrier        Barrier
	Breaker        Breaker
	Heartbeat      Heartbeat
	Memory         checkpoint.Settings
	SessionWorkers SessionWorkers // only with Settings.PerSession
	HostTools      []string       // patterns of the host tools that its workers may call, with * for any text; nil: all
	Interpreter    bool           // the adapter is builtin:interpreter
	DefaultCPUTime bool           // the operator hasn't chosen the sandbox's CPU time, so a cell with a timeout may use more
}

// SessionWorkers bounds the workers of a pool that gives each session its own. Size and Spares are then the
// workers that wait for a session.
type SessionWorkers struct {
	Max          int // workers that have a session or a call; zero: 512
	MaxPerCaller int // those of one Request.Caller; zero: 64
	// AllSleep gives each session that isn't strict a memory from its first call. It then sleeps when it's idle,
	// although its worker's variables are lost by that.
	AllSleep bool
}

// Scale is how a pool's number of workers follows its load.
type Scale struct {
	Min        int           // workers that stay; may be zero
	Max        int           // zero: the pool is fixed at Size, and the rest of Scale means nothing
	QueueDelay time.Duration // a call that waits for longer makes the pool grow; zero: 100 ms
	IdleAfter  time.Duration // workers above Min that the load didn't need for as long are stopped; zero: 1 min
}

// Recycle is when a worker is replaced although nothing is wrong with it. Another worker is
// started, then the old one is drained and stopped. Zero values: never.
type Recycle struct {
	MaxAge    time.Duration // since it was ready
	Jitter    float64       // the part of MaxAge by which it may come earlier, 0 to 1; zero: 0.1; negative: 0
	MaxCalls  int           // calls that it has run
	MaxMemory int64         // resident memory of the worker's process in bytes
	// MemoryGrace is how long the calls of a worker above MaxMemory may go on once
	// its replacement is ready; zero: 30 s.
	MemoryGrace time.Duration
}

// Retry is how a call is tried again after a passing fault. Only a call that provably
// never reached a worker, or an idempotent one, is tried again.
type Retry struct {
	Attempts int // in all; zero: 3; 1: no retry
	// Backoff is the pause before the second attempt; doubles with each; zero: 20 ms. A
	// call that met a dead worker goes to another at once the first time, in its old place.
	Backoff  time.Duration
	MaxDelay time.Duration // zero: 2 s
	Jitter   float64       // the part of a delay that is random, 0 to 1; zero: 0.25; negative: 0
}

// Barrier keeps calls away from workers that have shown that something below
// Python is broken. Such workers are tainted, and replaced.
type Barrier struct {
	ExitCodes []int // of a worker's end that taint its seat: 139 stands for SIGSEGV, 134 for SIGABRT, 137 for SIGKILL; nil: 139, 134, 137
	// ErrorTypes are Python exceptions after which a worker isn't used again: a class,
	// with or without its module, that the exception has or derives from; with a colon
	// and text, only if the message has the text: "RuntimeError: CUDA error".
	ErrorTypes []string
	Taint      time.Duration // how long the seat of a tainted worker, and with it its device, stays empty; zero: 0
	Retries    int           // how often an idempotent call whose worker crashed or hung is run again; zero: 1; negative: never
	// IgnoresDevices keeps a worker in service although its exception says that its GPU is broken for good.
	IgnoresDevices bool
}

// Heartbeat is how a pool finds workers that hang.
type Heartbeat struct {
	Interval  time.Duration // between two probes of a worker; zero: 2 s; negative: no heartbeat
	Timeout   time.Duration // how long an answer may take; zero: 10 s
	MaxMissed int           // unanswered probes in a row, while the worker has nothing to do, that mean that it hangs; zero: 3
	// BusyTimeout is how long a worker that runs a call may leave probes unanswered:
	// a tool that holds the GIL in C does. Zero: as long as its calls may take.
	BusyTimeout time.Duration
}

// WithDefaults fills in what is zero; ttl is the host's SessionTTL.
func (p Config) WithDefaults(ttl time.Duration) Config {
	p.Name = cmp.Or(p.Name, "default")
	p.Size = cmp.Or(p.Size, defaults.PoolSize)
	p.QueueSize = max(cmp.Or(p.QueueSize, defaults.QueueSize), 0)
	p.QueueTimeout = cmp.Or(p.QueueTimeout, defaults.QueueTimeout)
	p.StartTimeout = cmp.Or(p.StartTimeout, defaults.StartTimeout)
	p.CancelGrace = cmp.Or(p.CancelGrace, defaults.CancelGrace)
	p.NeighbourGrace = cmp.Or(p.NeighbourGrace, defaults.NeighbourGrace)
	p.KeepsData = p.SessionTTL == 0 && ttl == 0
	p.SessionTTL = max(cmp.Or(p.SessionTTL, ttl, defaults.SessionTTL), 0)
	if p.Settings.PerSession {
		p.Scale, p.Prefetch, p.AutoPrefetch = Scale{}, 0, false
		p.SessionWorkers.Max = cmp.Or(p.SessionWorkers.Max, defaults.MaxSessionWorkers)
		p.SessionWorkers.MaxPerCaller = cmp.Or(p.SessionWorkers.MaxPerCaller, defaults.MaxSessionWorkersPerToken)
	}
	p.Scale = p.Scale.withDefaults()
	p.Recycle = p.Recycle.withDefaults()
	p.Settings.StopTimeout = cmp.Or(p.Settings.StopTimeout, defaults.StopTimeout)
	p.Settings.MaxPayload = cmp.Or(p.Settings.MaxPayload, DefaultMaxPayload)
	p.Retry = p.Retry.withDefaults()
	p.Barrier = p.Barrier.withDefaults()
	p.Breaker = p.Breaker.WithDefaults()
	p.Heartbeat = p.Heartbeat.withDefaults()
	return p
}

// maxCPUs is far above what a machine has, and below infinity.
const maxCPUs = 1 << 20

// Validate calls check for each condition that the configuration must meet.
func (p Config) Validate(check func(ok bool, format string, args ...any)) {
	name := names.Cut(p.Name)
	check(names.Valid(p.Name), "pool name %q isn't 1 to 64 bytes of letters, digits, '_', '.' and '-'", name)
	check(p.Command.Path != "", "pool %q has no command", name)
	check(p.Size > 0 && p.Size <= maxPoolSize, "pool %q: Size %d isn't 1 to %d", name, p.Size, maxPoolSize)
	check(p.Spares >= 0 && p.Spares <= maxPoolSize, "pool %q: Spares %d isn't 0 to %d", name, p.Spares, maxPoolSize)
	check(p.SessionWorkers.Max >= 0 && p.SessionWorkers.MaxPerCaller >= 0, "pool %q: a bound of SessionWorkers is negative", name)
	p.Scale.validate(name, check)
	p.Recycle.validate(name, check)
	check(p.StartBatch >= 0, "pool %q: StartBatch is negative", name)
	check(p.StartDelay >= 0, "pool %q: StartDelay is negative", name)
	check(p.Affinity.Valid(), "pool %q: Affinity %q is none of hint, home, strict_queue and strict_fail_fast", name, names.Cut(string(p.Affinity)))
	check(p.Prefetch >= 0 && p.Prefetch <= maxPrefetch, "pool %q: Prefetch %d isn't 0 to %d", name, p.Prefetch, maxPrefetch)
	check(p.Spill >= 0, "pool %q: Spill is negative", name)
	for caller, w := range p.Weights {
		check(w >= 1 && w <= fairqueue.MaxWeight, "pool %q: the weight of %q, %d, isn't 1 to %d", name, names.Cut(caller), w, fairqueue.MaxWeight)
	}
	check(p.QueueTimeout > 0, "pool %q: QueueTimeout is negative", name)
	check(p.StartTimeout > 0, "pool %q: StartTimeout is negative", name)
	check(p.CancelGrace > 0, "pool %q: CancelGrace is negative", name)
	check(p.Settings.StopTimeout > 0, "pool %q: StopTimeout is negative", name)
	check(p.Settings.MaxPayload > 0, "pool %q: MaxPayload is negative", name)
	check(p.Settings.Slots >= 0, "pool %q: Slots is negative", name)
	check(p.Settings.GPUs >= 0, "pool %q: GPUs is negative", name)
	l := p.Settings.Limits
	check(l.Memory >= 0 && l.OpenFiles >= 0 && l.Processes >= 0 && l.CPU >= 0 && l.CPU <= maxCPUs, "pool %q: a limit is negative or no number", name)
	p.validateFaults(name, check)
}

const maxPrefetch = 64

// most is how many workers the pool may have.
func (p Config) most() int {
	if p.Settings.PerSession {
		return p.Size + p.SessionWorkers.Max
	}
	return cmp.Or(p.Scale.Max, p.Size)
}

func (s Scale) withDefaults() Scale {
	if s.Max == 0 {
		return s
	}
	s.QueueDelay = cmp.Or(s.QueueDelay, defaults.ScaleUpDelay)
	s.IdleAfter = cmp.Or(s.IdleAfter, defaults.IdleTimeout)
	return s
}

func (s Scale) validate(name string, check func(ok bool, format string, args ...any)) {
	check(s.Max >= 0 && s.Max <= maxPoolSize, "pool %q: Scale.Max %d isn't 0 to %d", name, s.Max, maxPoolSize)
	check(s.Min >= 0 && (s.Max == 0 || s.Min <= s.Max), "pool %q: Scale.Min %d isn't 0 to Max, %d", name, s.Min, s.Max)
	check(s.QueueDelay >= 0, "pool %q: Scale.QueueDelay is negative", name)
	check(s.IdleAfter >= 0, "pool %q: Scale.IdleAfter is negative", name)
}

func (r Recycle) withDefaults() Recycle {
	r.Jitter = max(cmp.Or(r.Jitter, defaults.MaxAgeJitter), 0)
	r.MemoryGrace = cmp.Or(r.MemoryGrace, defaults.MemoryGrace)
	return r
}

func (r Recycle) validate(name string, check func(ok bool, format string, args ...any)) {
	check(r.MaxAge >= 0, "pool %q: Recycle.MaxAge is negative", name)
	check(r.Jitter <= 1, "pool %q: Recycle.Jitter %g isn't 0 to 1", name, r.Jitter)
	check(r.MaxCalls >= 0, "pool %q: Recycle.MaxCalls is negative", name)
	check(r.MaxMemory >= 0, "pool %q: Recycle.MaxMemory is negative", name)
	check(r.MemoryGrace > 0, "pool %q: Recycle.MemoryGrace is negative", name)
}

const (
	// DefaultMaxPayload is the largest payload in bytes of a pool that sets none.
	DefaultMaxPayload = defaults.MaxPayload
	maxPoolSize       = 10_000
	maxSlots          = 1024
	// KillWait is how long a SIGKILL may take to show, beyond a worker's polite stop.
	KillWait = 5 * time.Second
	// sessionStopsAtOnce keeps hundreds of sessions' workers from using up each other's StopTimeout.
	sessionStopsAtOnce = 32
)
