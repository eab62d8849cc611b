package assembly

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/telemetry"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// mustLoadSettings is what a configuration comes to, with an adapter and an interpreter that
// are there.
func mustLoadSettings(t *testing.T, set ...string) settings {
	t.Helper()
	dir := adapterFolder(t)
	s, err := loadSettings(Config{Adapter: filepath.Join(dir, "tools.py"), Set: append([]string{"python=" + filepath.Join(dir, "env")}, set...)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// adapterFolder is a folder with an adapter and what looks like an environment.
func adapterFolder(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for name, mode := range map[string]os.FileMode{"tools.py": 0o600, "env/bin/python": 0o700} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"), mode); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestEveryKnobOfAPoolReachesTheEngine(t *testing.T) {
	t.Parallel()
	// What they do is done before the engine: see the tests of internal/config.
	elsewhere := []string{"max_workers", "worker_profile", "adapter", "python", "directory", "min_size", "scale_up_delay", "idle_timeout"}
	base := mustLoadSettings(t).pools[0]
	for _, k := range config.Knobs() {
		if k.Scope != config.OfPool || slices.Contains(elsewhere, k.Name) {
			continue
		}
		var set []string
		switch k.Kind {
		case config.Bool:
			set = []string{"=true", "=false"}
		case config.Choice:
			set = []string{"=" + k.Choices[0], "=" + k.Choices[len(k.Choices)-1]}
		case config.TextMap, config.ValueMap:
			set = []string{"=A=b", "="}
		case config.Texts:
			set = []string{"=E", "="}
		case config.Counts:
			set = []string{"=a:2", "="}
		case config.Ints:
			set = []string{"=1", "="}
		case config.Int, config.Number, config.Bytes, config.Duration, config.Text:
			set = []string{"=" + k.Min, "=" + k.Max}
		}
		if k.Name == "edition" { // which refuses its least value
			set = []string{"=2"}
		}
		differs := false
		for _, v := range set {
			got := mustLoadSettings(t, k.Name+v).pools[0]
			got.Command.Path, got.Command.Args = base.Command.Path, base.Command.Args
			got.Command.Env = slices.DeleteFunc(got.Command.Env, func(kv string) bool { return strings.HasPrefix(kv, "PYTHONPATH=") })
			want := base
			want.Command.Env = slices.DeleteFunc(slices.Clone(want.Command.Env), func(kv string) bool { return strings.HasPrefix(kv, "PYTHONPATH=") })
			got.Command.Hints, want.Command.Hints, got.Command.Adapter, want.Command.Adapter = nil, nil, "", ""
			differs = differs || !reflect.DeepEqual(got, want)
		}
		if !differs {
			t.Errorf("%s changes nothing", k.Name)
		}
	}
}

// noLauncher is there, and never asked.
type noLauncher struct{ driver.Launcher }

func TestEveryBoundIsTakenByTheEngine(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, k := range config.Knobs() {
		for _, bound := range []string{k.Min, k.Max} {
			if bound == "" || k.Kind == config.Counts {
				continue
			}
			set := []string{k.Name + "=" + bound}
			switch k.Name {
			case "min_size":
				set = append(set, "max_size=10000", "pool_size=10000")
			case "max_size":
				set = append(set, "pool_size=1")
			case "edition":
				set = []string{"edition=2"} // the least value is refused with the step
			case "bootstrap_expect":
				continue // it needs a secret, and never reaches the engine
			}
			h := &Host{telemetry: telemetry.NewHub(telemetry.Config{}), set: mustLoadSettings(t, set...)}
			cfg := h.engineConfig(noLauncher{})
			cfg.StoredJobs = nil // it needs folders
			if _, err := host.New(cfg); err != nil {
				t.Errorf("%v: %v", set, err)
			}
		}
	}
}

func TestWordsBecomeWhatTheEngineMeansByThem(t *testing.T) {
	t.Parallel()
	p := mustLoadSettings(t, "queue_size=0", "session_ttl=infinity", "max_calls=unlimited", "heartbeat=false", "breaker_threshold=off", "crash_barrier=false",
		"retry_jitter=0", "neighbour_grace=0", "max_size=4", "min_size=0", "idle_timeout=infinity", "limit_memory=unlimited", "slots=auto", "blas_threads=unlimited", "start=fork").pools[0]
	for what, ok := range map[string]bool{
		"queue_size": p.QueueSize < 0, "session_ttl": p.SessionTTL < 0, "max_calls": p.Recycle.MaxCalls == 0, "max_age": p.Recycle.MaxAge == 0, "max_memory": p.Recycle.MaxMemory == 0,
		"heartbeat": p.Heartbeat.Interval < 0, "busy_timeout": p.Heartbeat.BusyTimeout == 0, "breaker": p.Breaker.Threshold < 0,
		"crash_barrier": p.Barrier.ExitCodes != nil && len(p.Barrier.ExitCodes) == 0 && p.Barrier.Retries < 0, "retry_jitter": p.Retry.Jitter < 0,
		"neighbour_grace": p.NeighbourGrace < 0, "scale": p.Scale == pool.Scale{Min: 0, Max: 4, QueueDelay: 100 * time.Millisecond, IdleAfter: config.Forever},
		"limits": p.Settings.Limits == driver.Limits{}, "slots": p.Settings.Slots == 0, "blas_threads": p.Settings.Threads < 0, "start": p.Settings.Fork, "start_batch": p.StartBatch == 0,
	} {
		if !ok {
			t.Errorf("%s: %+v", what, p)
		}
	}
}

func TestAPoolWithoutKnobsIsTheEnginesZeroPool(t *testing.T) {
	t.Parallel()
	got := mustLoadSettings(t, "worker_per_session=true").pools[0]
	zero := pool.Config{Settings: driver.WorkerSettings{PerSession: true}}.WithDefaults(0)
	for what, pair := range map[string][2]any{
		"queue_size": {got.QueueSize, zero.QueueSize}, "queue_timeout": {got.QueueTimeout, zero.QueueTimeout}, "start_timeout": {got.StartTimeout, zero.StartTimeout},
		"cancel_grace": {got.CancelGrace, zero.CancelGrace}, "neighbour_grace": {got.NeighbourGrace, zero.NeighbourGrace},
		"stop_timeout": {got.Settings.StopTimeout, zero.Settings.StopTimeout}, "max_payload": {got.Settings.MaxPayload, zero.Settings.MaxPayload},
		"pool_size": {mustLoadSettings(t).pools[0].Size, zero.Size}, "session workers": {got.SessionWorkers, zero.SessionWorkers}, "recycling": {got.Recycle, zero.Recycle},
		"retry": {got.Retry, zero.Retry}, "crash barrier": {got.Barrier, zero.Barrier}, "breaker": {got.Breaker, zero.Breaker}, "heartbeat": {got.Heartbeat, zero.Heartbeat},
	} {
		if table, engine := fmt.Sprint(pair[0]), fmt.Sprint(pair[1]); table != engine {
			t.Errorf("%s: the table's default is %s, and the engine's %s", what, table, engine)
		}
	}
}

func TestKnobsOfMemoryMeanTheSameInTheEngine(t *testing.T) {
	t.Parallel()
	if got, want := mustLoadSettings(t).pools[0].Memory, (checkpoint.Settings{Sync: true, LocalAsync: true}).WithDefaults(); got != want {
		t.Errorf("the defaults are %+v, and the engine's %+v", got, want)
	}
	p := mustLoadSettings(t, "session_durability=sync", "checkpoint_interval=1s", "sleep_after=never", "max_session_memory=1GiB", "session_ttl=7d").pools[0]
	if want := (checkpoint.Settings{Sync: true, Interval: time.Second, SleepAfter: -1, MoveAfter: 20 * time.Millisecond, Limit: 1 << 30}); p.Memory != want || p.SessionTTL != 7*24*time.Hour {
		t.Errorf("got %+v and a time to live of %s", p.Memory, p.SessionTTL)
	}
}

func TestPathsInAFileAreRelativeToItsFolder(t *testing.T) {
	t.Parallel()
	dir := adapterFolder(t)
	file := filepath.Join(dir, "snakepit.yaml")
	if err := os.WriteFile(file, []byte("adapter: tools.py\npython: env\ndata_dir: state\nenv: {PYTHONPATH: /more, A: b}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := loadSettings(Config{File: file})
	if err != nil {
		t.Fatal(err)
	}
	cmd := s.pools[0].Command
	if cmd.Path != filepath.Join(dir, "env/bin/python") || cmd.Args[len(cmd.Args)-1] != filepath.Join(dir, "tools.py") || s.loaded.DataDirectory() != filepath.Join(dir, "state") {
		t.Errorf("got %+v, %s", cmd, s.loaded.DataDirectory())
	}
	if cmd.Env[0] != "PYTHONPATH="+dir+":/more" && !strings.HasSuffix(cmd.Env[0], ":/more") || !slices.Contains(cmd.Env, "A=b") {
		t.Errorf("env %v", cmd.Env)
	}
	s, err = loadSettings(Config{File: file, Environ: []string{"SNAKEPIT_PYTHON=" + filepath.Join(dir, "env/bin/python"), "SNAKEPIT_DATA_DIR=here"}})
	if err != nil || s.pools[0].Command.Path != filepath.Join(dir, "env/bin/python") || s.loaded.DataDirectory() != "here" {
		t.Errorf("%v, %+v", err, s)
	}
}

func TestFilesThatCantBeReadAreInvalid(t *testing.T) {
	t.Parallel()
	for _, file := range []string{filepath.Join(t.TempDir(), "nowhere.yaml"), t.TempDir()} {
		if err := Check(Config{File: file}); errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(err.Error(), file) {
			t.Errorf("%s: %v", file, err)
		}
	}
}

// TestWorkersThatCouldNotBeReplacedStayThoseOfTheirPool: another reload, of a file that
// doesn't name the pool any more, mustn't try them once again.
func TestWorkersThatCouldNotBeReplacedStayThoseOfTheirPool(t *testing.T) {
	t.Parallel()
	with := func(path string, size int) settings {
		return settings{loaded: &config.Config{}, pools: []pool.Config{{Name: "ml", Size: size, Command: driver.Command{Path: path}}}}
	}
	old := with("old", 1)
	r := &reloader{applied: &appliedConfig{}, logger: hclog.NewNullLogger()}
	r.applied.Store(&old)
	failed := r.applyReload(with("bad", 2), []pool.Change{{Pool: "ml", Err: errdefs.New(errdefs.StartFailed, "no such file")}})
	kept := r.applied.keptPools(settings{})
	if len(failed) != 1 || len(kept) != 1 || kept[0].Command.Path != "old" || kept[0].Size != 2 {
		t.Errorf("%d failures, pools %+v; want the old command and the new size", len(failed), kept)
	}
}

func TestThreadsAreZeroUnlessSomebodyHasSetThem(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]int{
		"pool_profile=standard": 0, "timeout_profile=ml_inference": 0, "blas_threads=1": 1,
		"pool_profile=model start=fork": 1, "blas_threads=4 pool_profile=model": 4,
	} {
		if got := mustLoadSettings(t, strings.Fields(set)...).pools[0].Settings.Threads; got != want {
			t.Errorf("%s: %d threads, want %d", set, got, want)
		}
	}
}

func TestOnlyDefaultLimitsYieldToACell(t *testing.T) {
	t.Parallel()
	python := "python=" + filepath.Join(adapterFolder(t), "env")
	for knob, want := range map[string][3]bool{
		"queue_timeout=1m":                  {true, true, true},
		"call_timeout=30s":                  {false, true, true},
		"timeout_profile=production_strict": {false, true, true},
		"sandbox_cpu_time=1m":               {true, false, true},
		"sleep_after=10m":                   {true, true, false},
	} {
		s, err := loadSettings(Config{Adapter: "builtin:interpreter", Set: []string{python, knob}})
		if err != nil {
			t.Fatal(err)
		}
		p := s.pools[0]
		if got := [3]bool{!choosesCallTimeout(s.loaded), p.DefaultCPUTime, p.Memory.KeepPartial}; got != want || !p.Interpreter {
			t.Errorf("%s: %v", knob, got)
		}
	}
}
