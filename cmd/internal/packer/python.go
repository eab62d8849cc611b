package packer

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/pack"
)

//go:embed describe.py
var describeProgram string

// unneeded matches the parts of the standard library that serve builds, tests, windows and terminals. _crypt needs a
// library that many systems lack, and _dbm can bring Berkeley DB with its copyleft.
var unneeded = regexp.MustCompile(`^(site-packages|test|ensurepip|config-3[^/]*|idlelib|tkinter|turtle\.py|turtledemo|lib-dynload/(_tkinter|readline|_crypt|_dbm|_test|_ctypes_test|_?xx(test|limited|subtype)).*)$`)

// interpreter is what describe.py prints. It says what the fields mean.
type interpreter struct {
	Version, ABI, Tag                string
	Executable, Prefix, Stdlib, Site string
	Certificates, Zones              string
	Packages                         []pack.Package
	Conda                            []condaPackage
}

type condaPackage struct {
	pack.Package

	Files []string
}

func describe(ctx context.Context, python string) (found interpreter, err error) {
	var said strings.Builder
	cmd := exec.CommandContext(ctx, python, "-Ic", describeProgram) //nolint:gosec // the user names it
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err := cmp.Or(err, json.Unmarshal(out, &found)); err != nil {
		return found, pack.Refusef("name Python 3.11 or newer with --python", "%s can't be packed: %v: %s", python, err, &said)
	}
	return found, nil
}

// addPython adds the interpreter with its standard library, its libraries, certificates and time zones.
// It takes nothing else from the interpreter's folder, which may be a conda environment full of packages.
func (d *draft) addPython(ctx context.Context) (err error) {
	if d.python, err = describe(ctx, d.source.spec.Python); err != nil {
		return err
	}
	p := d.python
	d.needs = newNeeds(p.Executable)
	if d.NoPython {
		return nil
	}
	if err := d.entries.Add(pack.Interpreter, p.Executable); err != nil {
		return err
	}
	if err := d.addTree(path.Join(pack.PythonFolder, p.Stdlib), filepath.Join(p.Prefix, p.Stdlib), unneeded.MatchString); err != nil {
		return err
	}
	if err := d.checkMovable(); err != nil {
		return err
	}
	return d.addData()
}

// checkMovable refuses a Python that needs more of its machine than the C library.
func (d *draft) checkMovable() error {
	foreign, err := d.addLibraries()
	foreign = slices.DeleteFunc(foreign, ofCLibrary.MatchString)
	if err != nil || len(foreign) == 0 {
		return err
	}
	const cure = "take uv's Python: `uv python install 3.13`, and then --python \"$(uv python find --managed-python 3.13)\"; " +
		"or conda-forge's: `micromamba create -p ./python -c conda-forge python`, and then --python ./python; or leave Python out with --no-python"
	return pack.Refusef(cure, "the Python %s can't be moved, since it relies on this machine for %s", d.python.Executable, strings.Join(foreign, ", "))
}

// addData adds the certificates and time zones for a machine that has none.
func (d *draft) addData() error {
	certificates := cmp.Or(d.python.Certificates, pack.SystemCertificates())
	if certificates == "" {
		d.warnf("the pack has no certificates, since this machine has none: install ca-certificates")
	} else if err := d.entries.Add(pack.Certificates, certificates); err != nil {
		return err
	}
	if d.python.Zones == "" {
		d.warnf("the pack has no time zones, since this machine has none: install tzdata")
		return nil
	}
	isNoZone := func(name string) bool { return slices.Contains([]string{"localtime", "posix", "right"}, name) }
	return d.addTree(pack.TimeZones, d.python.Zones, isNoZone)
}

// packagesOfPython lists Python itself, or the packages of conda from which the pack has a file.
func (d *draft) packagesOfPython() (all []pack.Package) {
	if d.NoPython {
		return nil
	}
	if len(d.python.Conda) == 0 {
		return []pack.Package{{Name: "python", Version: d.python.Version, License: "Python-2.0"}}
	}
	isPacked := func(file string) bool {
		_, has := d.entries[path.Join(pack.PythonFolder, file)]
		return has || filepath.Join(d.python.Prefix, file) == d.python.Certificates
	}
	for _, p := range d.python.Conda {
		if slices.ContainsFunc(p.Files, isPacked) {
			all = append(all, p.Package)
		}
	}
	return all
}
