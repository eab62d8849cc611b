package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/snakepit-go/snakepit/adapters/exec"
	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/host/assembly/internal/deploy"
	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// bundleVariable tells a deployed worker and its environment where its bundle's files are. It also makes the commands
// of two bundles differ, so that a deploy replaces the workers of a pool that names no path in its bundle.
const bundleVariable = "SNAKEPIT_BUNDLE_DIR"

// anyModule stands for an adapter where only the interpreter is looked for.
const anyModule = "snakepit"

// deployment is the release whose pools a host runs beside, or in place of, those of its configuration.
type deployment struct {
	deploy.Release

	store *deploy.Store // nil: the host takes no deploys
}

// source reads the release's configuration file.
func (d deployment) source() (src config.Deployed, err error) {
	src.Pools = d.Pools
	if d.Dir != "" {
		src.File = filepath.Join(d.Dir, bundle.ConfigFile)
		src.YAML, err = readFile(src.File)
	}
	return src, err
}

// loadForStart is loadSettings with the release that the host's data directory has run last.
func loadForStart(cfg Config) (settings, error) {
	src, err := cfg.sources()
	if err != nil {
		return settings{}, err
	}
	d, err := lastDeployment(cfg, src)
	if err != nil {
		return settings{}, err
	}
	s, err := newSettings(cfg, src, nil, d)
	if err != nil && mayWithhold(cfg, d) {
		return newSettings(cfg, src, nil, deployment{d.Withheld(), d.store})
	}
	return s, err
}

// buildForStart is buildAtStart, and goes on without the deployed pools if their environment fails.
func buildForStart(ctx context.Context, cfg Config, s settings) (settings, error) {
	built, err := buildAtStart(ctx, cfg, s)
	if err == nil || ctx.Err() != nil || !mayWithhold(cfg, s.deployed) {
		return built, err
	}
	if s, err = s.withRelease(cfg, s.deployed.Withheld()); err != nil {
		return s, err
	}
	return buildAtStart(ctx, cfg, s)
}

// mayWithhold reports whether a host starts without deployed pools that it can't load. Only a running
// host can get their correction. An upgrade fails instead, since the old process still runs them.
func mayWithhold(cfg Config, d deployment) bool { return d.Dir != "" && len(cfg.Inherit) == 0 }

func lastDeployment(cfg Config, src config.Sources) (d deployment, err error) {
	loaded, err := config.Load(src)
	if err != nil {
		return d, err
	}
	own := settings{loaded: loaded, host: loaded.Settings}
	dir, err := own.dataDir(cfg)
	if err != nil || dir == "" || !takesDeploys(cfg, own.host) {
		return d, err
	}
	d.store = deploy.NewStore(dir)
	if d.Release, err = d.store.Running(); err != nil {
		e := errdefs.Wrap(errdefs.InvalidConfig, err, "the deployed version isn't known")
		e.Hint = "remove that file, and the host takes the version from its registry"
		return d, own.nameMissingRight(cfg, e)
	}
	return d, nil
}

// takesDeploys is false for the hosts of `snakepit call` and `snakepit dev`, whose users mean the code
// that they have named.
func takesDeploys(cfg Config, k config.Settings) bool {
	hasAPI := cfg.Serve || k.HTTPListen != ""
	return k.ClusterListen != "" || hasAPI && !cfg.Watch
}

// mayLackPools reports whether the host runs without a pool, and waits for a deploy.
func (s *settings) mayLackPools() bool {
	return s.host.ClusterListen != "" || s.host.AwaitDeploy || s.deployed.IsWithheld()
}

// withRelease returns the same configuration with another release, and without environments.
func (s *settings) withRelease(cfg Config, r deploy.Release) (settings, error) {
	return newSettings(cfg, s.src, s.over, deployment{r, s.deployed.store})
}

// folderOf returns the folder of the file that describes a pool; empty: there is none.
func (s *settings) folderOf(p config.Pool) string {
	return cmp.Or(s.bundleOf(p), s.loaded.Folder())
}

// bundleOf returns the folder of a deployed pool's files; empty: the pool isn't deployed.
func (s *settings) bundleOf(p config.Pool) string {
	if s.deployed.Has(p.Name) {
		return s.deployed.Dir
	}
	return ""
}

// prunesEnvironmentOf reports whether a pool's environment is in the data directory, and goes with its bundle.
func (s *settings) prunesEnvironmentOf(p config.Pool) bool {
	dir := p.Settings.EnvironmentDir
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(folderOfKnob(p, "environment_dir"), dir)
	}
	return s.deployed.Has(p.Name) && (p.Settings.EnvironmentDir == "" || readOnly(dir))
}

// readOnly reports whether the host may not build in dir, as in the environment_dir of a container's image.
func readOnly(dir string) bool {
	probe, err := os.MkdirTemp(dir, ".probe")
	if err == nil {
		_ = os.Remove(probe) // an empty folder does no harm
	}
	if parent := filepath.Dir(dir); errors.Is(err, os.ErrNotExist) && parent != dir {
		return readOnly(parent)
	}
	return errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EROFS)
}

// withInterpreter gives a deployed pool that names no Python the one that the host's own pools find,
// such as a .venv beside the host's configuration. A bundle has none.
func (s *settings) withInterpreter(p config.Pool) config.Pool {
	if !s.deployed.Has(p.Name) || p.Settings.Python != "" {
		return p
	}
	for _, adapter := range []string{s.host.Adapter, anyModule} {
		if cmd, err := (python.Target{Adapter: adapter, Dir: s.loaded.Folder()}).Command(); err == nil {
			p.Settings.Python = cmd.Path
			break
		}
	}
	return p
}

// checkBundled refuses a deployed pool that names a file which its bundle in dir lacks.
func checkBundled(p config.Pool, dir string) error {
	for _, named := range bundledPaths(p, dir) {
		at := fmt.Sprintf("%s: %s: %q", p.Origin(named.knob), named.knob, named.path)
		if !filepath.IsLocal(named.path) {
			return &errdefs.Error{
				Reason: errdefs.InvalidConfig, Message: at + " leaves the folder", Hint: "move it into the folder, and name it by a relative path",
			}
		}
		if _, err := os.Stat(filepath.Join(dir, named.path)); err != nil {
			return &errdefs.Error{Reason: errdefs.InvalidConfig, Message: at + " isn't in the bundle", Hint: named.hint()}
		}
	}
	return nil
}

// namedPath is a knob whose value is a path.
type namedPath struct{ knob, path string }

func (n namedPath) hint() string {
	if n.knob == "python" {
		return "a Python environment isn't deployed: remove the knob, and list the packages with requirements or project"
	}
	return "if the folder has it and it was left out, a line `!NAME` in " + bundle.IgnoreFile + " takes it in"
}

// bundledPaths lists the paths that must be in a pool's bundle. A program or a working folder may be the
// node's own instead, if it's named by an absolute path or found on PATH.
func bundledPaths(p config.Pool, dir string) []namedPath {
	k := p.Settings
	all := []namedPath{{"requirements", k.Requirements}, {"project", k.Project}}
	if !strings.HasPrefix(k.Adapter, exec.Prefix) {
		all = append(all, namedPath{"adapter", python.File(k.Adapter)})
	}
	if !filepath.IsAbs(k.Directory) {
		all = append(all, namedPath{"directory", k.Directory})
	}
	isPath := strings.HasPrefix(k.Python, ".") || strings.Contains(k.Python, "/")
	if isPath && !filepath.IsAbs(k.Python) && folderOfKnob(p, "python") == dir {
		all = append(all, namedPath{"python", k.Python})
	}
	return slices.DeleteFunc(all, func(n namedPath) bool { return n.path == "" })
}

// folderOfKnob returns the folder of the file that has set a knob; empty: no file has.
func folderOfKnob(p config.Pool, knob string) string {
	if at := p.Origin(knob); at.Kind == config.FromFile {
		return filepath.Dir(at.Name)
	}
	return ""
}
