package assembly

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit/adapters/exec"
	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/environment"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/internal/program"
	"github.com/snakepit-go/snakepit/internal/venv"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// shipped is the code of a pool that must be unpacked before it can run: a pack, or the files of Config.FS.
type shipped struct {
	fsys   fs.FS  // nil: the disk
	file   string // the pack or the Python file; "." for a module
	isPack bool
}

// shippedCode reports whether a pool's code is shipped, and where it is.
func (s *settings) shippedCode(cfg Config, p config.Pool) (_ shipped, isShipped bool) {
	adapter := p.Settings.Adapter
	if strings.HasPrefix(adapter, exec.Prefix) {
		return shipped{}, false
	}
	packed, _ := pack.Split(adapter)
	if cfg.FS != nil && !filepath.IsAbs(adapter) && !s.deployed.Has(p.Name) {
		return shipped{cfg.FS, path.Clean(filepath.ToSlash(cmp.Or(packed, python.File(adapter)))), packed != ""}, true
	}
	if packed == "" {
		return shipped{}, false
	}
	file := pathOfKnob(p, "adapter", packed)
	_, err := os.Stat(file)
	isModule := err != nil && python.File(adapter) == ""
	return shipped{file: file, isPack: true}, !isModule
}

// nameMissingPack tells the user of a failed start that an adapter like tools.pack was taken for a module.
func (s *settings) nameMissingPack(cfg Config, err error) error {
	if err == nil || s.loaded == nil {
		return err
	}
	e := *errdefs.Of(err)
	for i, p := range s.loaded.Pools {
		isOfPool := i == len(s.pools) || e.Where.Pool == p.Name // addPool has failed for it, or its worker has
		if code, isShipped := s.shippedCode(cfg, p); code.isPack && !isShipped && isOfPool {
			e.Message = "there is no file " + code.file + ", so the adapter was taken for a module: " + e.Message
			e.Hint = "correct the pack's path; if it's a module: " + cmp.Or(e.Hint, "correct its name or its code")
			return &e
		}
	}
	return err
}

// check finds what can be found without an unpacking.
func (code shipped) check() error {
	if !code.isPack {
		if _, err := fs.Stat(code.fsys, code.file); err != nil {
			return pack.Refusef("a path in an embed.FS begins with the folder that //go:embed names", "Config.FS lacks the adapter: %v", err)
		}
		return nil
	}
	f, err := code.open()
	if err == nil {
		f.Close()
	}
	return err
}

func (code shipped) open() (*pack.File, error) {
	f, err := pack.Open(code.fsys, code.file)
	if err != nil {
		return nil, err
	}
	if err := f.CheckMachine(); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// unpackPool turns the shipped code of pool i into a folder and a Python, and gives the pool its command. Any
// other pool stays as it is. The result describes the environment that the pool may still need.
func (s *settings) unpackPool(ctx context.Context, cfg Config, i int) (spec environment.Spec, err error) {
	p := s.knobsOf(i)
	code, isShipped := s.shippedCode(cfg, p)
	if !isShipped {
		return s.environmentOf(ctx, i), nil
	}
	cache := pack.Cache{
		Environments: environmentsOf(p), Progress: cfg.progress(),
		Observe: func() func() { return envbuilder.ObserverOf(ctx)(p.Name) },
	}
	var cmd driver.Command
	var folder string
	if code.isPack {
		cmd, err = s.fromPack(ctx, cfg, p, code, cache)
		spec = environment.Spec{Python: cmd.Path, Cache: cache.Environments}
		folder = filepath.Join(venv.Of(cmd.Path), pack.AppFolder)
	} else if folder, err = cache.Copy(ctx, code.fsys); err == nil {
		cmd, spec, err = s.fromFiles(ctx, cfg, p, folder, cache)
	}
	if err != nil {
		return spec, err
	}
	cmd.Adapter = p.Settings.Adapter
	p.Settings.SandboxRead = inFolder(folder, p.Settings.SandboxRead)
	s.pools[i], err = s.poolWith(p, cmd, cfg.BesideAdapter && code.fsys == nil)
	return spec, err
}

// inFolder replaces each relative path that folder has by its path there.
func inFolder(folder string, paths []string) (all []string) {
	for _, name := range paths {
		if _, err := os.Stat(filepath.Join(folder, name)); err == nil && filepath.IsLocal(name) {
			name = filepath.Join(folder, name)
		}
		all = append(all, name)
	}
	return all
}

func (s *settings) fromPack(ctx context.Context, cfg Config, p config.Pool, code shipped, cache pack.Cache) (driver.Command, error) {
	f, err := code.open()
	if err != nil {
		return driver.Command{}, err
	}
	defer f.Close()
	base, err := machinesPython(p, f.Python)
	if err != nil {
		return driver.Command{}, err
	}
	dir, err := cache.Unpack(ctx, f, base)
	if err != nil {
		return driver.Command{}, err
	}
	adapter := f.Adapter
	if _, class := pack.Split(p.Settings.Adapter); class != "" {
		adapter, _, _ = strings.Cut(adapter, ":")
		adapter += class
	}
	cmd, err := python.Target{Adapter: adapter, Interpreter: dir, Dir: filepath.Join(dir, pack.AppFolder)}.Command()
	cmd.Env, cmd.Hints = append(cmd.Env, f.Variables(dir, p.Settings.Env, p.Settings.Sandbox)...), nil
	// A package may never load the file that needs a library, so only a worker can tell whether it's fatal.
	if missing := pack.MissingLibraries(f.Libraries); len(missing) > 0 {
		text := code.file + " needs system libraries that this machine lacks: install " + strings.Join(missing, ", ")
		s.warnOfEnvironment(cfg, p.Name, text)
		cmd.Hints = []driver.Hint{{Match: ".so", Hint: text}}
	}
	if namesPackages(p.Settings) {
		s.warnOfEnvironment(cfg, p.Name, code.file+" has its own packages, so the knobs packages, requirements and project add none")
	}
	return cmd, err
}

// machinesPython finds the interpreter for a pack that has none. The result is empty if it has one, or the machine has none.
func machinesPython(p config.Pool, wanted pack.Python) (string, error) {
	switch {
	case wanted.Included:
		return "", nil
	case p.Settings.Python != "":
		return findPython(p)
	}
	fitting, _ := program.OnPath("python" + wanted.Series())
	usual, _ := findPython(p) // the unpacking says which Python is missing
	return cmp.Or(fitting, usual), nil
}

// findPython resolves the knob python, whatever the pool's adapter.
func findPython(p config.Pool) (string, error) {
	cmd, err := python.Target{Adapter: anyModule, Interpreter: interpreter(p, "")}.Command()
	return cmd.Path, err
}
