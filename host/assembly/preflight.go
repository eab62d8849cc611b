package assembly

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/environment"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/plugin"
)

// Preflight is what can be known about a host before its start.
type Preflight struct {
	Config     *config.Config
	Pools      []PoolPreflight
	OpenFiles  error  // nil unless the limit of open files is too low
	RunBase    string // the parent of the folders with sockets
	RunError   error  // why RunBase can't be used
	DataFolder string // the data directory, or the nearest folder above it that exists
	Writable   bool   // whether DataFolder can be written
	Disk       members.Disk
}

// PoolPreflight is what can be known about a pool before its start.
type PoolPreflight struct {
	config.Pool

	Environment environment.Spec // without Python for a pool in another language
	// UVProject is the folder of the uv project that the adapter lies in, unless the pool names packages. Environment
	// has that project too, except in a sandbox and in a Python that has the SDK.
	UVProject string
	spec      driver.Spec
	closed    []string // as in plugin.Config
}

// Examine looks at what a host with this configuration would use. It fails as Check does, and changes
// nothing but caches: it unpacks packs and Config.FS, for which uv may fetch a Python.
// cfg.DataDir must be the data directory of the instance.
func Examine(cfg Config) (Preflight, error) {
	s, err := loadSettings(cfg)
	if err != nil {
		return Preflight{}, err
	}
	folders := datadir.Examine(cfg.DataDir)
	f := Preflight{
		Config: s.loaded, OpenFiles: s.checkOpenFiles(maxOpenFiles()), RunBase: folders.RunBase, RunError: folders.RunError,
		DataFolder: folders.DataFolder, Writable: folders.Writable, Disk: datadir.DiskOf(folders.DataFolder),
	}
	for i := range s.pools {
		project := s.uvProjectOf(s.knobsOf(i), s.statedEnvironmentOf(i))
		env, err := s.unpackPool(context.Background(), cfg, i)
		if err != nil {
			return Preflight{}, withPool(err, s.loaded.Pools[i], s.loaded.Multi)
		}
		p := s.pools[i]
		spec := driver.Spec{Pool: p.Name, Worker: "trial", Command: p.Command, Settings: p.Settings, Timeout: p.StartTimeout}
		f.Pools = append(f.Pools, PoolPreflight{s.loaded.Pools[i], env, project, spec, ownPaths(s.loaded, cfg.DataDir)})
	}
	return f, nil
}

// Try starts one worker in an environment, and stops it.
func (p PoolPreflight) Try(ctx context.Context, env environment.Environment) (described driver.Description, err error) {
	runIn(&p.spec.Command, env)
	err = withOwnLauncher(ctx, plugin.Config{}, p.closed, func(l *plugin.Launcher) error {
		w, err := l.Launch(ctx, p.spec, noHostTools{})
		if err != nil {
			return err
		}
		described = w.Description()
		return w.Stop(ctx)
	})
	return described, err
}

// withOwnLauncher calls use with a launcher that has folders of its own. Its workers end with it. closed are the
// paths that no sandbox may read.
func withOwnLauncher(ctx context.Context, cfg plugin.Config, closed []string, use func(*plugin.Launcher) error) error {
	d, err := datadir.Open("")
	if err != nil {
		return err
	}
	defer func() { _ = d.Close() }() // the next host sweeps what is left
	cfg.Dir, cfg.Instance, cfg.Closed = d.Run(), d.Instance(), new(append(d.RunBases(), closed...))
	launcher := plugin.NewLauncher(cfg)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running.Go(func() { _ = launcher.Run(ctx) }) // it ends only with its context
	return use(launcher)
}

type noHostTools struct{}

func (noHostTools) ServeTool(context.Context, driver.WorkerID, driver.Invocation) ([]byte, error) {
	return nil, driver.Draining()
}
