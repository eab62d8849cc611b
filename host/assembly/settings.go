package assembly

import (
	"cmp"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/container"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/safetext"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// settings are a checked configuration.
type settings struct {
	src    config.Sources   // the sources of the configuration, without the overrides
	over   config.Overrides // knobs that are set for all hosts of the cluster
	loaded *config.Config
	host   config.Settings
	pools  []pool.Config

	deployed deployment
}

// loadSettings merges all sources of the configuration, and checks what can be checked
// before anything is started.
func loadSettings(cfg Config) (settings, error) {
	return loadWithDeployment(cfg, nil, deployment{})
}

// loadWithDeployment is loadSettings with deployed pools, and with the knobs that are set for all hosts.
func loadWithDeployment(cfg Config, over config.Overrides, d deployment) (settings, error) {
	src, err := cfg.sources()
	if err != nil {
		return settings{}, err
	}
	return newSettings(cfg, src, over, d)
}

func newSettings(cfg Config, src config.Sources, over config.Overrides, d deployment) (settings, error) {
	s, err := mergeSources(src, over, d)
	if err != nil {
		return s, err
	}
	if err := s.checkMCP(); err != nil {
		return s, err
	}
	if err := s.checkS3(cfg); err != nil {
		return s, err
	}
	if err := s.checkOTLP(); err != nil {
		return s, err
	}
	if len(s.loaded.Pools) == 0 && !s.mayLackPools() {
		return s, &errdefs.Error{Reason: errdefs.InvalidConfig, Message: "no adapter given", Hint: "name a Python file, or a module, with tools"}
	}
	for _, p := range s.loaded.Pools {
		if err := s.addPool(cfg, p); err != nil {
			return s, err
		}
	}
	if s.host.HTTPListen != "" { // The check is here so that an upgrade fails before the old host lets go.
		return s, webConfig(s.loaded).Check()
	}
	return s, nil
}

// mergeSources returns settings whose pools are yet to be added.
func mergeSources(src config.Sources, over config.Overrides, d deployment) (_ settings, err error) {
	if src.Deployed, err = d.source(); err != nil {
		return settings{}, err
	}
	loaded, err := load(src, over)
	if err != nil {
		return settings{}, err
	}
	return settings{src: src, over: over, loaded: loaded, host: loaded.Settings, deployed: d}, nil
}

// addPool finds a pool's adapter and interpreter. A pool with shipped code has no command until unpackPool.
func (s *settings) addPool(cfg Config, p config.Pool) error {
	pc, err := s.findPool(cfg, p)
	if err != nil {
		return withPool(err, p, s.loaded.Multi)
	}
	s.pools = append(s.pools, pc)
	return nil
}

func (s *settings) findPool(cfg Config, p config.Pool) (pool.Config, error) {
	if code, isShipped := s.shippedCode(cfg, p); isShipped {
		pc, err := s.poolWith(p, driver.Command{}, false)
		return pc, cmp.Or(code.check(), err)
	}
	cmd, err := commandOf(s.withInterpreter(p), s.folderOf(p))
	if err != nil {
		return pool.Config{}, err
	}
	return s.poolWith(p, cmd, cfg.BesideAdapter)
}

// poolWith returns the engine's configuration of a pool whose adapter is started by cmd.
func (s *settings) poolWith(p config.Pool, cmd driver.Command, besideAdapter bool) (pool.Config, error) {
	cmd, err := withKnobs(cmd, p, s.folderOf(p), besideAdapter)
	if err != nil {
		return pool.Config{}, err
	}
	if s.deployed.Has(p.Name) {
		cmd.Env = withVariables(cmd.Env, map[string]string{bundleVariable: s.deployed.Dir})
	}
	pc := withWorkers(p, cmd, workerSettings(p))
	err = addSandbox(&pc, p)
	return pc, err
}

// knobsOf returns the knobs of pool i, which addPool has added.
func (s *settings) knobsOf(i int) config.Pool {
	return s.loaded.Pools[slices.IndexFunc(s.loaded.Pools, func(p config.Pool) bool { return p.Name == s.pools[i].Name })]
}

// withPool adds the pool's name to an error, where there are several pools. It hides the
// credentials of URLs, because the error may quote the pool's knobs.
func withPool(err error, p config.Pool, several bool) error {
	e := *errdefs.Of(err)
	e.Message = safetext.HideCredentials(e.Message)
	e.Hint = safetext.HideCredentials(e.Hint)
	if several {
		e.Message = "pool " + p.Name + ": " + e.Message
	}
	return &e
}

// load checks src with the overrides applied.
func load(src config.Sources, over config.Overrides) (*config.Config, error) {
	src.Overrides = over
	return config.Load(src)
}

// sources reads the file and collects the other sources.
func (cfg Config) sources() (config.Sources, error) {
	home := userfile.Home(os.Getenv)
	file, err := userfile.Expand(cfg.File, home)
	if err != nil {
		return config.Sources{}, fileError(cfg.File, err)
	}
	yaml, err := readFile(file)
	if err != nil {
		return config.Sources{}, err
	}
	src := config.Sources{
		File: file, YAML: yaml, Environ: cfg.Environ, Home: home, Flags: flags(cfg.Set, cfg.Adapter, cfg.Workers),
	}
	for _, p := range cfg.Pools {
		src.Pools = append(src.Pools, config.Named{Name: p.Name, Flags: flags(p.Set, p.Adapter, p.Workers)})
	}
	if cfg.Debugger != "" {
		src = withTimeForBreakpoints(src)
	}
	return src, nil
}

// flags turns the fields of a Config or a Pool into knobs.
func flags(set []string, adapter string, workers int) []config.Flag {
	var all []config.Flag
	for _, pair := range set {
		all = append(all, config.Flag{Name: "Set", Pair: pair})
	}
	if adapter != "" {
		all = append(all, config.Flag{Name: "Adapter", Pair: "adapter=" + adapter, One: true})
	}
	if workers != 0 {
		all = append(all, config.Flag{Name: "Workers", Pair: "pool_size=" + strconv.Itoa(workers), One: true})
	}
	return all
}

// readFile reads a configuration file.
func readFile(name string) ([]byte, error) {
	if name == "" {
		return nil, nil
	}
	text, err := discover.ReadConfig(name)
	if err != nil {
		return nil, fileError(name, err)
	}
	return text, nil
}

func fileError(name string, err error) error {
	e := errdefs.Wrap(errdefs.InvalidConfig, err, "configuration %s", name)
	e.Hint = "give the path of a YAML file; `snakepit config defaults` prints one to begin with"
	return e
}

// choosesCallTimeout reports whether the operator has set call_timeout, also by a timeout_profile.
func choosesCallTimeout(c *config.Config) bool {
	origin := c.Origin("call_timeout")
	return !origin.IsDefault() && origin != (config.Origin{Kind: config.Derived, Name: "queue_timeout"})
}

// engineConfig translates the settings into the engine's.
func (h *Host) engineConfig(l driver.Launcher) host.Config {
	k := h.set.host
	memory := sync.OnceValue(func() container.Memory { return container.FindMemory(os.DirFS("/")) })
	cfg := host.Config{
		Node: k.Node, Pools: h.set.pools, Launcher: l, Logger: h.logger, Events: h.telemetry.PoolEvent, Tracer: h.telemetry.Tracer(),
		CallTimeout: k.CallTimeout, StreamTimeout: k.StreamTimeout, ShutdownTimeout: k.ShutdownTimeout, LeaveWait: k.UpgradeWait,
		QuorumWait:  cluster.Patience(k.Timing, defaults.QuorumWait),
		MaxSessions: k.MaxSessions, SessionSharePerToken: k.SessionSharePerToken,
		ResumeWait: h.set.resumeWait(h.record.DataDir), ResultTTL: k.ResultTTL, ResultMemory: k.ResultMemory, OnCall: h.cfg.OnCall,
		MaxCallIDs: k.MaxCallIDs, IDsInMemory: k.CallIDs == "memory",
		LaunchLimit: k.LaunchLimit, HostToolLimit: k.HostToolLimit,
		Machine: h.set.machine(), SaveTimeout: k.SaveTimeout, SaveWait: h.set.loaded.StopWait(), MaxSaved: orNone(int(k.MaxSaved)), MoveWithoutSave: k.MoveWithoutSave,
		DefaultCallTimeout: !choosesCallTimeout(h.set.loaded),
		LacksMemory:        func() bool { return memory().IsShort() },
	}
	cfg.MemoryStore, cfg.StoredJobs, cfg.KeepsBothForms = h.memory.store, h.newStoredJobs, h.keepsBothForms
	if h.http.port != nil {
		cfg.Carrier = h.http.port.Carrier
	}
	cfg.Record = h.callLog.Add
	if h.registry != nil {
		cfg.Registry = h.registry
	}
	if h.memory.local != nil {
		cfg.Registry = h.memory.local
	}
	if h.node != nil {
		h.node.ConfigureEngine(&cfg)
	}
	return cfg
}

// version is the module's version from the build information.
func version() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "devel"
}
