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
	dir, err = c.ensure(ctx, content{name: f.name, hash: hash, size: f.Size, executes: true, fill: f.extract})
	if err != nil {
		return "", err
	}
	if err := makeEnvironment(ctx, dir, link); err != nil {
		return "", Refusef(otherCache, "%s can't be unpacked: %v", f.name, err)
	}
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
	file, want := filepath.Join(dir, "pyvenv.cfg"), "home = "+filepath.Dir(python)+"\ninclude-system-site-packages = false\n"
	if have, _ := os.ReadFile(file); string(have) == want {
		return nil
	}
	return withLock(ctx, filepath.Dir(dir), func() error {
		return files.Replace(file, []byte(want), files.Options{Mode: bundle.PlainMode(0), Sync: files.SyncNothing})
	})
}

// Variables returns the variables that keep a pack's Python from looking in the folder where it was installed.
// On this machine that folder is missing, or belongs to someone else. The host's own values stay, and the
// machine's certificates and time zones come before those of the copy in dir.
func (m Manifest) Variables(dir string) map[string]string {
	all := map[string]string{}
	if !m.Python.Included {
		return all
	}
	for name, value := range map[string]string{
		"SSL_CERT_FILE": cmp.Or(SystemCertificates(), filepath.Join(dir, Certificates)),
		"SSL_CERT_DIR":  "/etc/ssl/certs",
		"OPENSSL_CONF":  os.DevNull,
		"PYTHONTZPATH":  "/usr/share/zoneinfo:" + filepath.Join(dir, TimeZones),
	} {
		all[name] = cmp.Or(os.Getenv(name), value)
	}
	all["PYTHONHOME"] = "" // It's meant for another Python.
	return all
}
