package assembly

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/adapters/exec"
	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/safetext"
)

// withWorkers translates a pool's settings into the engine's. In the engine's, zero
// means the default and a negative number means none. In config.Settings each value
// means itself.
func withWorkers(p config.Pool, cmd driver.Command, settings driver.WorkerSettings) pool.Config {
	k := p.Settings
	isInterpreter := k.Adapter == "builtin:interpreter"
	return pool.Config{
		Name: p.Name, Command: cmd, Settings: settings,
		Size: k.PoolSize, Spares: k.SpareWorkers, Scale: scale(k),
		QueueSize: orNone(k.QueueSize), QueueTimeout: k.QueueTimeout,
		Affinity: affinity(k), Weights: k.Weights, Prefetch: k.Prefetch, AutoPrefetch: k.AutoPrefetch, Spill: k.Spill,
		StartBatch: unbounded(k.StartBatchSize, config.Unlimited, 0), StartDelay: k.StartBatchDelay, StartTimeout: k.StartTimeout,
		CancelGrace: k.CancelGrace, NeighbourGrace: orNone(k.NeighbourGrace),
		SessionTTL: sessionTTL(p), RefuseExpired: k.ExpiredSessions == "refuse", JobShare: k.JobShare,
		Recycle: pool.Recycle{
			MaxAge: unbounded(k.MaxAge, config.Forever, 0), Jitter: orNone(k.MaxAgeJitter), MaxCalls: unbounded(k.MaxCalls, config.Unlimited, 0),
			MaxMemory: unbounded(k.MaxMemory, config.Unlimited, 0), MemoryGrace: k.MemoryGrace,
		},
		Retry:     pool.Retry{Attempts: k.RetryMaxAttempts, Backoff: k.RetryBackoff, MaxDelay: k.RetryMaxDelay, Jitter: orNone(k.RetryJitter)},
		Barrier:   barrier(k),
		Breaker:   pool.Breaker{Threshold: k.BreakerThreshold, Reset: k.BreakerReset, Probes: k.BreakerProbes},
		Heartbeat: heartbeat(k),
		Memory: checkpoint.Settings{
			Sync: k.SessionDurability == "sync", LocalAsync: p.Origin("session_durability").IsDefault(), Interval: k.CheckpointInterval,
			SleepAfter: unbounded(k.SleepAfter, config.Forever, -1), MoveAfter: unbounded(k.MoveAfter, config.Forever, -1), Limit: k.MaxSessionMemory,
			KeepPartial: isInterpreter && p.Origin("sleep_after").IsDefault(),
		},
		SessionWorkers: sessionWorkers(p), HostTools: hostTools(k),
		Interpreter: isInterpreter, DefaultCPUTime: isInterpreter && p.Origin("sandbox_cpu_time").IsDefault(),
	}
}

// sessionTTL is zero unless the user has set the knob, since only then does it delete data.
func sessionTTL(p config.Pool) time.Duration {
	if p.Origin("session_ttl").IsDefault() {
		return 0
	}
	return unbounded(p.Settings.SessionTTL, config.Forever, -1)
}

func sessionWorkers(p config.Pool) pool.SessionWorkers {
	k := p.Settings
	allSleep := !p.Origin("sleep_after").IsDefault() && k.SleepAfter != config.Forever
	return pool.SessionWorkers{Max: k.MaxSessionWorkers, MaxPerCaller: k.MaxSessionWorkersPerToken, AllSleep: allSleep && k.WorkerPerSession}
}

// hostTools translates the knob host_tools. The result is nil if it allows all.
func hostTools(k config.Settings) []string {
	if slices.Contains(k.HostTools, "*") {
		return nil
	}
	return append([]string{}, k.HostTools...)
}

// affinity translates the knob affinity. The result is empty when the adapter decides.
func affinity(k config.Settings) driver.Affinity {
	if k.Affinity == "auto" {
		return ""
	}
	return driver.Affinity(k.Affinity)
}

func workerSettings(p config.Pool) driver.WorkerSettings {
	k := p.Settings
	carrier := k.Lane
	if carrier == "auto" {
		carrier = ""
	}
	return driver.WorkerSettings{
		StrictResults: k.StrictResults, ResultAliases: k.ResultAliases, CheckResults: k.CheckResults, WholeResults: !k.FilterResults,
		DefaultCheck: p.Origin("check_results").IsDefault(), MaxPayload: k.MaxPayload, Carrier: carrier, StopTimeout: k.StopTimeout,
		SharedMemory: k.SharedMemory, SharedMemoryThreshold: k.SharedMemoryThreshold,
		AdapterArgs: config.ArgumentsJSON(k.AdapterArgs), Edition: edition(p),
		Slots: k.Slots, Fork: k.Start == "fork", Threads: threads(p), GPUs: k.GPUsPerWorker, PerSession: k.WorkerPerSession,
		Limits: driver.Limits{
			Memory: unbounded(k.LimitMemory, config.Unlimited, 0), OpenFiles: unbounded(k.LimitOpenFiles, config.Unlimited, 0),
			Processes: unbounded(k.LimitProcesses, config.Unlimited, 0), CPU: k.LimitCPU,
		},
	}
}

// edition is zero unless the user has set the knob, since a worker's digest has only a stated edition.
func edition(p config.Pool) int {
	if p.Origin("edition").IsDefault() {
		return 0
	}
	return p.Settings.Edition
}

// threads is zero, the engine's default, unless the user or the pool's profile has set blas_threads.
func threads(p config.Pool) int {
	if p.Origin("blas_threads").IsDefault() {
		return 0
	}
	return p.Settings.BLASThreads
}

func scale(k config.Settings) pool.Scale {
	if k.MaxSize == 0 {
		return pool.Scale{}
	}
	return pool.Scale{Min: k.MinSize, Max: k.MaxSize, QueueDelay: k.ScaleUpDelay, IdleAfter: k.IdleTimeout}
}

func barrier(k config.Settings) pool.Barrier {
	if !k.CrashBarrier {
		return pool.Barrier{ExitCodes: []int{}, Retries: -1, IgnoresDevices: true}
	}
	return pool.Barrier{
		ExitCodes: k.CrashBarrierExitCodes, ErrorTypes: k.CrashBarrierErrorTypes,
		Taint: k.CrashBarrierTaint, Retries: orNone(k.CrashBarrierRetries),
	}
}

func heartbeat(k config.Settings) pool.Heartbeat {
	h := pool.Heartbeat{
		Interval: k.HeartbeatInterval, Timeout: k.HeartbeatTimeout, MaxMissed: k.HeartbeatMaxMissed,
		BusyTimeout: unbounded(k.HeartbeatBusyTimeout, config.Forever, 0),
	}
	if !k.Heartbeat {
		h.Interval = -1
	}
	return h
}

// unbounded replaces none, the value that means "no bound" in config, by the engine's.
func unbounded[T int | int64 | time.Duration](v, none, theirs T) T {
	if v == none {
		return theirs
	}
	return v
}

// orNone replaces zero by -1: zero means the default in the engine, and -1 means none.
func orNone[T int | float64 | time.Duration](v T) T {
	if v == 0 {
		return -1
	}
	return v
}

// commandOf asks the adapter's package for the command that starts a worker. An adapter
// that is named in the configuration file is relative to that file's folder.
func commandOf(p config.Pool, folder string) (driver.Command, error) {
	dir := ""
	if p.Origin("adapter").Kind == config.FromFile {
		dir = folder
	}
	return adapterCommand(p.Settings.Adapter, interpreter(p, dir), dir)
}

// withKnobs gives an adapter's command the variables and the working folder that a pool's knobs ask for.
func withKnobs(cmd driver.Command, p config.Pool, folder string, besideAdapter bool) (_ driver.Command, err error) {
	cmd.Adapter = safetext.HideCredentials(cmd.Adapter) // Statuses and errors show it, and an exec: adapter has arguments.
	cmd.Env = withVariables(cmd.Env, p.Settings.Env)
	if !slices.Equal(p.Settings.InheritEnv, config.Defaults().InheritEnv) {
		cmd.Inherit = p.Settings.InheritEnv
	}
	cmd.Dir, err = workingFolder(p, folder, besideAdapter)
	return cmd, err
}

func adapterCommand(adapter, interpreter, dir string) (driver.Command, error) {
	if !strings.HasPrefix(adapter, exec.Prefix) {
		return python.Target{Adapter: adapter, Interpreter: interpreter, Dir: dir}.Command()
	}
	target, err := exec.Parse(adapter)
	if err != nil {
		return driver.Command{}, err
	}
	target.Dir = dir
	return target.Command()
}

// interpreter returns the knob python. A path is made absolute if python and adapter
// are relative to different folders.
func interpreter(p config.Pool, dir string) string {
	python, own := p.Settings.Python, folderOfKnob(p, "python")
	if python == "" || own == dir || filepath.IsAbs(python) {
		return python
	}
	path, err := filepath.Abs(filepath.Join(own, python))
	if err != nil {
		return python
	}
	if !strings.ContainsAny(python, `/\`) && !isFolder(path) {
		return python // It's a name on PATH.
	}
	return path
}

// withVariables adds variables to those of the adapter. PYTHONPATH is appended to the
// adapter's own.
func withVariables(ours []string, added map[string]string) []string {
	all, at := slices.Clone(ours), make(map[string]int, len(ours))
	for i, kv := range ours {
		name, _, _ := strings.Cut(kv, "=")
		at[name] = i
	}
	for _, name := range slices.Sorted(maps.Keys(added)) {
		pair := name + "=" + added[name]
		i, ok := at[name]
		switch {
		case ok && name == "PYTHONPATH":
			all[i] += string(filepath.ListSeparator) + added[name]
		case ok:
			all[i] = pair
		default:
			all = append(all, pair)
		}
	}
	return all
}

func isFolder(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.IsDir()
}
