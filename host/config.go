package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/carry"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/calllog"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// PoolConfig describes one pool. A snakepittest.Pool has one.
type PoolConfig = pool.Config

// Config says what a host runs. Only Launcher and each pool's Command must be
// set, and with no pools not even those: zero means the stated default.
type Config struct {
	Node     string // the host's name in errors and lists; empty: "local"
	Pools    []pool.Config
	Registry registry.Registry       // nil: in memory, gone with the host
	Peers    checkpoint.SessionPeers // the other nodes; nil: there are none
	// Adopt takes over workers of a dead owner on this machine: those whose sessions all
	// belong to this node by now. The launcher then has them as survivors, like those of an
	// earlier host. Adopt blocks until it's known whether there are any. nil: there's no
	// other host to adopt from.
	Adopt           func(ctx context.Context, from driver.Owner) []driver.Survivor
	Machine         driver.MachineID       // where the host runs, for its records of processes
	Launcher        driver.Launcher        // starts the workers of every pool
	Logger          hclog.Logger           // nil: silent; logging.FromSlog makes one of a *slog.Logger
	Events          func(poolstatus.Event) // called for each event of pools and workers; it mustn't block; may be nil
	Tracer          *tracing.Tracer        // records sampled calls; nil: trace context is only passed on
	CallTimeout     time.Duration          // deadline of calls whose context has none; zero: 30 s
	StreamTimeout   time.Duration          // the same for calls whose caller takes chunks; zero: CallTimeout
	ShutdownTimeout time.Duration          // how long Run lets running calls finish; zero: 10 s; negative: no time
	LeaveWait       time.Duration          // the same when the workers outlive the host (Handover.Leave); zero: 30 s
	SessionTTL      time.Duration          // how long an unused session lives; zero: 1 h, and for ever with data; negative: for ever
	MaxSessions     int                    // open at once; zero: 100,000
	SaveTimeout     time.Duration          // how long a worker may take to save a session before its move; zero: 5 s
	SaveWait        time.Duration          // how long the save hooks and last checkpoints of a stop may take beyond ShutdownTimeout
	MaxSaved        int                    // bytes that a worker may save of one session; zero: 1 MiB; negative: none
	QuorumWait      time.Duration          // how long a session's call waits on a node without a lease before it fails with no_quorum; zero: 2 s
	LaunchLimit     int                    // workers that start at once; zero: one for each CPU, at least 2
	HostToolLimit   int                    // host tools that run at once for workers; zero: 256
	ResumeWait      time.Duration          // how long resumable calls wait for the next host; zero: calls end with their host
	ResultTTL       time.Duration          // how long the result of a named call is kept; zero: 10 min
	ResultMemory    int64                  // bytes of such results; zero: 64 MiB
	// SessionSharePerToken is the part of MaxSessions, and of the store of checkpoints, that one Request.Caller may use; zero: half.
	SessionSharePerToken float64
	// MoveWithoutSave lets a reload or a move by hand go on without what a save hook gives, if the hook fails.
	MoveWithoutSave bool
	// OnCall is called at the end of each call, which waits for it; may be nil.
	OnCall func(where errdefs.Where, took time.Duration, err error)
	// Record is called for each call that has failed or has taken calllog.MinSlow, on the node that counts it. It mustn't
	// block; it may be nil.
	Record func(calllog.Call)

	MemoryStore checkpoint.Store // keeps the checkpoints of sessions' memory; nil: sessions have no memory
	Carrier     *carry.Carrier   // holds other nodes' calls back in an upgrade, like those of HTTP; nil: no upgrade hands a port on
	// StoredJobs makes the layer of stored jobs, as New's last step. nil: the host stores none.
	StoredJobs func(*Host, jobs.Lookups) jobs.Stored

	MaxCallIDs  int  // ids of named calls that are remembered at once; zero: a million
	IDsInMemory bool // ids aren't claimed in Registry, so that a repeat may run after a stop or the loss of a node
	// KeepsBothForms reports whether all nodes read a kept result that has a form for every reader; nil: they don't.
	KeepsBothForms func() bool
	// DefaultCallTimeout says that the operator hasn't chosen CallTimeout, so an interpreter's cell may ask for more.
	DefaultCallTimeout bool
	// LacksMemory reports whether the machine's or the container's memory is short; nil: it never is.
	LacksMemory func() bool
	// Retires reports whether a worker of the last host only finishes its calls, and then ends; may be nil.
	Retires func(driver.WorkerID) bool
}

func (c Config) withDefaults() Config {
	c.Node = cmp.Or(c.Node, defaults.Node)
	c.CallTimeout = cmp.Or(c.CallTimeout, defaults.CallTimeout)
	c.StreamTimeout = cmp.Or(c.StreamTimeout, c.CallTimeout)
	c.ShutdownTimeout = cmp.Or(c.ShutdownTimeout, defaults.ShutdownTimeout)
	c.LeaveWait = cmp.Or(c.LeaveWait, defaults.UpgradeWait)
	c.SessionSharePerToken = cmp.Or(c.SessionSharePerToken, defaults.SessionSharePerToken)
	c.QuorumWait = cmp.Or(c.QuorumWait, defaults.QuorumWait)
	c.MaxSessions = cmp.Or(c.MaxSessions, defaults.MaxSessions)
	c.SaveTimeout = cmp.Or(c.SaveTimeout, defaults.SaveTimeout)
	c.MaxSaved = max(cmp.Or(c.MaxSaved, defaults.MaxSaved), 0)
	c.LaunchLimit = cmp.Or(c.LaunchLimit, max(runtime.GOMAXPROCS(0), 2))
	c.HostToolLimit = cmp.Or(c.HostToolLimit, defaults.HostToolLimit)
	c.ResultTTL = cmp.Or(c.ResultTTL, defaults.ResultTTL)
	c.ResultMemory = cmp.Or(c.ResultMemory, defaults.ResultMemory)
	c.MaxCallIDs = cmp.Or(c.MaxCallIDs, defaults.MaxCallIDs)
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	c.Pools = slices.Clone(c.Pools)
	for i, p := range c.Pools {
		c.Pools[i] = p.WithDefaults(c.SessionTTL)
	}
	return c
}

// validate reports all mistakes in one error.
func (c Config) validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(c.CallTimeout > 0, "CallTimeout is negative")
	check(c.StreamTimeout > 0, "StreamTimeout is negative")
	check(c.MaxSessions > 0, "MaxSessions is negative")
	check(c.SessionSharePerToken > 0 && c.SessionSharePerToken <= 1, "SessionSharePerToken isn't above 0 and at most 1")
	check(c.SaveTimeout > 0, "SaveTimeout is negative")
	check(c.LaunchLimit > 0, "LaunchLimit is negative")
	check(c.HostToolLimit > 0, "HostToolLimit is negative")
	check(c.Launcher != nil || len(c.Pools) == 0, "Launcher is missing")
	seen := map[string]bool{}
	for _, p := range c.Pools {
		check(!seen[p.Name], "two pools are named %q", names.Cut(p.Name))
		seen[p.Name] = true
		p.Validate(check)
	}
	return invalidConfig(errs)
}

func invalidConfig(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	text := strings.ReplaceAll(errors.Join(errs...).Error(), "\n", "; ")
	return errdefs.New(errdefs.InvalidConfig, "%s", text)
}
