package assembly

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/adapters/exec"
	builtin "github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/environment"
	"github.com/snakepit-go/snakepit/internal/venv"
)

// PoolEnvironment is the Python environment of a pool.
type PoolEnvironment struct {
	Pool string `json:"pool" doc:"the pool"`
	environment.Environment
}

// Setup is embed.Setup, which has its description.
func Setup(ctx context.Context, cfg Config, upgrade bool) (all []PoolEnvironment, err error) {
	s, err := loadSettings(cfg)
	if err != nil {
		return nil, err
	}
	for i, p := range s.loaded.Pools {
		env, err := s.setUp(ctx, cfg, i, upgrade)
		if err != nil {
			return all, s.nameMissingRight(cfg, withPool(err, p, s.loaded.Multi))
		}
		if env.Dir != "" {
			all = append(all, PoolEnvironment{p.Name, env})
		}
	}
	return all, nil
}

// setUp is Setup for pool i. Shipped code gets what a start would give it, since its versions are decided.
func (s *settings) setUp(ctx context.Context, cfg Config, i int, upgrade bool) (environment.Environment, error) {
	spec, err := s.unpackPool(ctx, cfg, i)
	if err != nil || spec.Python == "" {
		return environment.Environment{}, err
	}
	p := s.knobsOf(i)
	if _, isShipped := s.shippedCode(cfg, p); !isShipped {
		if !spec.Named && !spec.NamesPackages() { // The Python has the SDK here, and may lack it where the setup is used.
			spec = s.withUVProject(ctx, p, spec, s.uvProjectOf(p, spec))
		}
		spec.Setup, spec.Upgrade = true, upgrade
	}
	return spec.Ensure(ctx, cfg.progress())
}

func (c Config) progress() io.Writer {
	switch {
	case c.Progress != nil:
		return c.Progress
	case c.Logger != nil:
		return c.Logger.StandardWriter(&hclog.StandardLoggerOptions{ForceLevel: hclog.Info})
	case c.Slog != nil:
		return slog.NewLogLogger(c.Slog.Handler(), slog.LevelInfo).Writer()
	}
	return io.Discard
}

// loadWithEnvironments is loadWithDeployment for pools that are about to run.
func loadWithEnvironments(ctx context.Context, cfg Config, over config.Overrides, d deployment) (settings, error) {
	s, err := loadWithDeployment(cfg, over, d)
	if err != nil {
		return s, err
	}
	return withEnvironments(ctx, cfg, s)
}

// withEnvironments builds the environments that the pools lack, and lets the pools run in theirs.
func withEnvironments(ctx context.Context, cfg Config, s settings) (settings, error) {
	for i := range s.pools {
		if err := s.giveEnvironment(ctx, cfg, i); err != nil {
			return s, err
		}
	}
	return s, nil
}

// giveEnvironment is withEnvironments for pool i.
func (s *settings) giveEnvironment(ctx context.Context, cfg Config, i int) error {
	p := s.knobsOf(i)
	spec, err := s.unpackPool(ctx, cfg, i)
	if err != nil {
		return withPool(err, p, s.loaded.Multi)
	}
	env, err := ensureObserved(ctx, p.Name, spec, cfg.progress())
	if err == nil && env.Dir != "" && s.prunesEnvironmentOf(p) {
		err = s.deployed.store.NoteEnvironment(s.deployed.Release, env.Dir)
	}
	if err != nil {
		return withPool(err, p, s.loaded.Multi)
	}
	if env.Warning != "" {
		s.warnOfEnvironment(cfg, p.Name, env.Warning)
	}
	if file := moduleWithMetadata(p.Settings, s.pools[i].Command); file != "" {
		s.warnOfEnvironment(cfg, p.Name, "the script block of "+file+" isn't read, since the adapter is named as a module: name the file")
	}
	runIn(&s.pools[i].Command, env)
	return nil
}

// moduleWithMetadata returns the file of an adapter that is named as a module, if the file has a
// block of PEP 723.
func moduleWithMetadata(k config.Settings, cmd driver.Command) string {
	if len(cmd.Sources) == 0 || python.File(k.Adapter) != "" || strings.HasPrefix(k.Adapter, exec.Prefix) {
		return ""
	}
	module, _, _ := strings.Cut(k.Adapter, ":")
	file := filepath.Join(filepath.Dir(cmd.Sources[0]), strings.ReplaceAll(module, ".", "/")+".py")
	if !environment.HasMetadata(file) {
		return ""
	}
	return file
}

// warnOfEnvironment adds a warning for the log. If the log doesn't show warnings, Config.Progress
// gets the text, since it has announced a build. A program with neither a logger nor Progress gets
// the text in slog's default logger.
func (s *settings) warnOfEnvironment(cfg Config, pool, text string) {
	s.loaded.Warnings = append(s.loaded.Warnings, config.Warning{Key: "pool " + pool, Text: text})
	switch {
	case cfg.Logger == nil && cfg.Slog == nil && cfg.Progress == nil:
		slog.Default().Warn("snakepit: a pool's environment may not be what its requirements say", "pool", pool, "warning", text)
	case cfg.Progress != nil && (cfg.Logger == nil || !cfg.Logger.IsWarn()):
		_, _ = io.WriteString(cfg.progress(), "warning: "+text+"\n") // progress may be lost
	}
}

func runIn(cmd *driver.Command, env environment.Environment) {
	if env.Dir != "" {
		cmd.Path, cmd.Hints = venv.Interpreter(env.Dir), nil
	}
}

// statedEnvironmentOf describes the Python environment that the knobs and the script of pool i ask for. It's empty for
// a pool in another language, and for shipped code that isn't unpacked.
func (s *settings) statedEnvironmentOf(i int) environment.Spec {
	p, cmd := s.knobsOf(i), s.pools[i].Command
	if strings.HasPrefix(p.Settings.Adapter, exec.Prefix) || cmd.Path == "" {
		return environment.Spec{}
	}
	spec := environmentFor(p, cmd.Path, cmp.Or(s.folderOf(p), "."))
	if p.Settings.Adapter != builtin.Adapter { // The programs that a cell starts don't get bundleVariable.
		spec.Bundle = s.bundleOf(p)
	}
	if s.prunesEnvironmentOf(p) {
		spec.Cache = s.deployed.store.Environments()
	}
	return spec
}

// environmentFor describes the environment that a pool's knobs ask for. It's made of base, and folder has the pool's lock.
func environmentFor(p config.Pool, base, folder string) environment.Spec {
	k := p.Settings
	spec := environment.Spec{
		Python: base, Named: k.Python != "", Packages: k.Packages, Dir: pathOfKnob(p, "", folder),
		Requirements: pathOfKnob(p, "requirements", k.Requirements), Project: pathOfKnob(p, "project", k.Project),
	}
	if filepath.Base(spec.Project) == "pyproject.toml" {
		spec.Project = filepath.Dir(spec.Project)
	}
	if k.Adapter == builtin.Adapter {
		spec.Implied = []string{"ipython"}
	}
	// A service without a home has its environments beside its configuration.
	spec.Cache = cmp.Or(environmentsOf(p), filepath.Join(spec.Dir, ".cache", "snakepit", "environments"))
	spec.Lock = filepath.Join(spec.Dir, "snakepit."+p.Name+".lock")
	if file := pathOfKnob(p, "adapter", python.File(k.Adapter)); environment.HasMetadata(file) {
		spec.Script = file
		if !namesPackages(k) {
			spec.Dir, spec.Lock = filepath.Dir(file), file+".snakepit.lock"
		}
	}
	return spec
}

// environmentsOf returns the knob environment_dir, or its default. That is empty for a user without a home.
func environmentsOf(p config.Pool) string {
	if cache, err := os.UserCacheDir(); err == nil && p.Settings.EnvironmentDir == "" {
		return filepath.Join(cache, "snakepit", "environments")
	}
	return pathOfKnob(p, "environment_dir", p.Settings.EnvironmentDir)
}

func namesPackages(k config.Settings) bool {
	return k.Requirements != "" || k.Project != "" || len(k.Packages) > 0
}

// pathOfKnob makes the path in a knob absolute. An empty one stays empty.
func pathOfKnob(p config.Pool, knob, path string) string {
	if path != "" && !filepath.IsAbs(path) {
		path = filepath.Join(folderOfKnob(p, knob), path)
	}
	abs, _ := datadir.Absolute(path) // without a current folder the file isn't found
	return cmp.Or(abs, path)
}
