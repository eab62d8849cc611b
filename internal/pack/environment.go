package pack

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/files"
)

// Unpack returns the folder of a pack's copy, which is a virtual environment with the adapter in AppFolder.
// python is the machine's interpreter for a pack without one, which gets a copy for each interpreter.
func (c Cache) Unpack(ctx context.Context, f *File, python string) (dir string, err error) {
	hash, link := f.Hash, filepath.Join("..", Interpreter)
	if !f.Python.Included {
		if link, err = f.fittingPython(ctx, python); err != nil {
			return "", err
		}
		hash = hashOf([]byte(f.Hash + link))
	}
	of := content{name: f.name, hash: hash, size: f.Size, executes: true, fill: f.extract}
	if dir, err = c.ensure(ctx, of); err != nil {
		return "", err
	}
	if err := makeEnvironment(ctx, dir, link); err != nil {
		return "", Refusef(otherCache, "%s can't be unpacked: %v", f.name, err)
	}
	// Another user's copy, which an earlier version has unpacked, runs without the startup module.
	err = f.addStartup(ctx, dir)
	if err == nil {
		err = detachOpenSSL(ctx, dir)
	}
	f.hasStartup = err == nil
	if err != nil {
		c.sayf("warning: the host's PYTHONPATH can replace packages of %s, and its tools' programs get no configuration of OpenSSL: %v; "+
			"run `snakepit setup` as the owner of that folder", f.name, err)
	}
	of.fill = f.extractAgain
	c.remember(dir, of, func(ctx context.Context, wasDamaged bool) error {
		// The start has warned of a copy that can't be written.
		if f.addStartup(ctx, dir) == nil && wasDamaged {
			_ = detachOpenSSL(ctx, dir)
		}
		return makeEnvironment(ctx, dir, link)
	})
	return dir, nil
}

// Series returns the version without its last number, such as 3.13.
func (p Python) Series() string { return strings.TrimSuffix(p.Version, filepath.Ext(p.Version)) }

// fittingPython returns the real program behind an interpreter, if that can load the pack's extension modules.
func (f *File) fittingPython(ctx context.Context, python string) (string, error) {
	const probe = `import _imp,os,sys;print(_imp.extension_suffixes()[0],os.path.realpath(sys._base_executable))`
	found := "this machine has none on PATH"
	if python != "" {
		out, err := exec.CommandContext(ctx, python, "-ISc", probe).Output()
		abi, path, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
		if err == nil && abi == f.Python.ABI {
			return path, nil
		}
		found = python + " is " + cmp.Or(abiTag(abi), "no such Python")
	}
	return "", Refusef("name a Python that fits with the knob python, or pack the adapter without --no-python",
		"%s needs Python %s (%s), and %s", f.name, f.Python.Series(), abiTag(f.Python.ABI), found)
}

func abiTag(suffix string) string { return strings.Trim(strings.TrimSuffix(suffix, "so"), ".") }

// makeEnvironment adds what `python -m venv` would, since that depends on the machine. python is the path of
// the interpreter, as seen from the folder bin. Nothing is written to a copy that has all of it.
func makeEnvironment(ctx context.Context, dir, python string) error {
	for name, target := range map[string]string{"bin/python": python, "bin/python3": "python", "lib64": "lib"} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	if !filepath.IsAbs(python) {
		python = filepath.Join(dir, "bin", python)
	}
	return provide(ctx, dir, "pyvenv.cfg", "home = "+filepath.Dir(python)+"\ninclude-system-site-packages = false\n")
}

// provide gives the copy in dir a file that isn't the pack's, unless it has that file with this content.
func provide(ctx context.Context, dir, name, want string) error {
	file := filepath.Join(dir, name)
	if have, _ := os.ReadFile(file); string(have) == want {
		return nil
	}
	return withLock(ctx, filepath.Dir(dir), func() error {
		if err := os.MkdirAll(filepath.Dir(file), folderMode); err != nil {
			return err
		}
		return files.Replace(file, []byte(want), files.Options{Mode: bundle.PlainMode(0), Sync: files.SyncNothing})
	})
}
