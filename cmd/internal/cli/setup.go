package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/output"
	packfile "github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/internal/uvproject"
	"github.com/snakepit-go/snakepit/internal/venv"
)

// noAdapter stands in for an adapter where only the interpreter and the SDK matter.
const noAdapter = "module:keyword"

func (p *program) setupCommand() *cobra.Command {
	var upgrade, prune bool
	cmd := p.command(&cobra.Command{
		Use:   "setup [FILE.py|FILE.yaml] [--upgrade] [--prune]",
		Short: "Build and lock the Python environments",
		Long: `Build the Python environment of each pool. It gets the SDK, and the packages that are named by the
knobs requirements, packages and project, or by a "# /// script" block in the adapter, or else those
of the adapter's uv project. Their versions are written to a lock file, which you should commit. The
packages are installed by uv if it's on PATH, and otherwise by pip. An environment that is already
built stays as it is, unless it's damaged. After a change of the requirements, each locked version
stays that still fits.

Without a file, the command uses snakepit.yaml, or else the pyproject.toml and requirements.txt of
this folder. If all pools share one environment, .venv becomes a link to it, unless you already have
a .venv of your own, or a uv.lock. A pack is only unpacked, and --prune removes the unused copies of
other packs.`,
		Example: `  snakepit setup
  snakepit setup tools.py --set python=python3.13`,
		Args:              oneSource,
		ValidArgsFunction: completeSource,
	}, func(ctx context.Context, args []string) error {
		cfg, err := p.project(args)
		if err != nil {
			return err
		}
		p.warnOfUnreadRequirements(cfg, args)
		all, err := assembly.Setup(ctx, cfg, upgrade)
		if err != nil {
			return err
		}
		if err := p.printEnvironments(all, linkEnvironment(all)); err != nil || !prune {
			return err
		}
		return errors.Join(p.pruneBeside(ctx, all), p.prunePacks(ctx, cfg))
	})
	cmd.Flags().BoolVar(&prune, "prune", false, "then remove the environments that no process uses and no pool is set up with")
	cmd.Flags().BoolVar(&upgrade, "upgrade", false, "take the newest versions, not the locked ones")
	return cmd
}

// warnOfUnreadRequirements is for `setup FILE.py`. Without the argument, setup and deploy read the
// folder's lists of packages, and use the same lock.
func (p *program) warnOfUnreadRequirements(cfg assembly.Config, args []string) {
	f, err := p.sourceOrUsual(args)
	if err != nil || f.adapter == "" || f.config != "" || isPack(f.adapter) {
		return
	}
	c, err := p.configuration("", f)
	if err != nil || sets(c, "requirements") || sets(c, "project") {
		return
	}
	unread := []string{"requirements.txt"}
	if found, err := assembly.Examine(cfg); err == nil && found.Pools[0].Environment.Project == "" {
		unread = append(unread, "pyproject.toml")
	}
	for _, file := range unread {
		if fileExists(file) {
			_, _ = fmt.Fprintf(p.stderr, "warning: %s isn't read, so the lock won't have its packages; `snakepit setup` without a file reads it\n", file)
		}
	}
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// sourceOrUsual is what the command line names, else the configuration of this folder.
func (p *program) sourceOrUsual(args []string) (f hostFlags, err error) {
	f.config = p.opts.config
	if len(args) > 0 {
		if err := f.setSource(args[0]); err != nil {
			return f, err
		}
	}
	f.config, err = p.configFile(f.config)
	if f.config == "" && f.adapter == "" && fileExists(usualFile) {
		f.config = usualFile
	}
	return f, err
}

// project returns the configuration of the host that setup and doctor are about.
func (p *program) project(args []string) (assembly.Config, error) {
	f, err := p.sourceOrUsual(args)
	if err != nil {
		return assembly.Config{}, err
	}
	l, c, err := p.newLaunch(f)
	if err != nil {
		return assembly.Config{}, err
	}
	l.BesideAdapter = true
	if len(c.Pools) == 0 {
		l.Adapter = noAdapter
		l.Set = append(l.Set, "adapter_args.allow=*") // The stand-in is never served, also with http_listen.
		for knob, file := range map[string]string{"project": "pyproject.toml", "requirements": "requirements.txt"} {
			if fileExists(file) && !sets(c, knob) {
				l.Set = append(l.Set, knob+"="+file)
			}
		}
	}
	l.DataDir, err = p.dataDirOf(c)
	return l.Config(), err
}

// linkEnvironment makes .venv a link to the environment that all pools share, and reports whether it
// did. It replaces an existing .venv only if that is a link to another such environment.
func linkEnvironment(all []assembly.PoolEnvironment) bool {
	if fileExists(uvproject.LockFile) { // .venv is uv's, and `uv sync` would remove the SDK from the shared environment.
		return false
	}
	if len(all) == 0 || slices.ContainsFunc(all, func(e assembly.PoolEnvironment) bool { return e.Dir != all[0].Dir }) {
		return false
	}
	if to, err := os.Readlink(".venv"); err == nil && filepath.Dir(to) == filepath.Dir(all[0].Dir) {
		_ = os.Remove(".venv") // else the next line fails
	}
	return os.Symlink(all[0].Dir, ".venv") == nil
}

// pruneBeside removes the unused environments from the folders that hold the pools' environments.
func (p *program) pruneBeside(ctx context.Context, all []assembly.PoolEnvironment) error {
	pruned := map[string]bool{}
	for _, e := range all {
		folder := filepath.Dir(e.Dir)
		if pruned[folder] {
			continue
		}
		pruned[folder] = true
		builder := envbuilder.Builder{Python: venv.Interpreter(e.Dir), Dir: folder, Progress: p.stderr}
		if err := builder.Prune(ctx, folder); err != nil {
			return err
		}
	}
	return nil
}

// prunePacks removes the unused copies of packs from the pools' caches.
func (p *program) prunePacks(ctx context.Context, cfg assembly.Config) error {
	found, err := assembly.Examine(cfg)
	for _, pool := range found.Pools {
		err = errors.Join(err, packfile.Cache{Environments: pool.Environment.Cache, Progress: p.stderr}.Prune(ctx))
	}
	return err
}

func (p *program) printEnvironments(all []assembly.PoolEnvironment, linked bool) error {
	if p.json() {
		return output.JSON(p.stdout, output.Filled(all))
	}
	var b strings.Builder
	for _, e := range all {
		verb := "found"
		if e.Built {
			verb = "built"
		}
		fmt.Fprintf(&b, "pool %s: %s %s, with %d packages\n", e.Pool, verb, e.Dir, len(e.Packages))
		if e.Lock != "" {
			b.WriteString("  locked by " + e.Lock + "\n")
		}
		if e.Warning != "" {
			b.WriteString("  warning: " + e.Warning + "\n")
		}
	}
	if linked {
		b.WriteString(".venv links to it\n")
	}
	return printLines(p.stdout, b.String())
}
