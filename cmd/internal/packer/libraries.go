package packer

import (
	"debug/elf"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/pack"
)

// ofCLibrary matches the files of glibc and musl, and two that come with them.
var ofCLibrary = regexp.MustCompile(`^(ld-.*|ld64|lib(c|c\.musl.*|m|dl|rt|util|pthread|resolv|crypt|gcc_s))\.so`)

// binary is what the dynamic loader reads in a program or a library.
type binary struct {
	machine    elf.Machine
	loader     string
	needed     []string
	versions   []string // of the symbols that it imports
	folders    []string // where it looks for libraries, as far as these move with it
	hasRunPath bool     // folders are of DT_RUNPATH, which isn't inherited and hides the program's DT_RPATH
}

// needs collects what the binaries of a pack need.
type needs struct {
	python    binary
	read      map[string]bool // paths in the pack
	libraries map[string]bool
	versions  []string
}

func newNeeds(python string) needs {
	return needs{python: readBinary(python), read: map[string]bool{}, libraries: map[string]bool{}}
}

// readBinary returns the zero value for any other file.
func readBinary(name string) (b binary) {
	f, err := elf.Open(name)
	if err != nil {
		return b
	}
	defer func() { _ = f.Close() }() // it was only read
	b.machine = f.Machine
	b.needed, _ = f.ImportedLibraries() // here and below, what can't be read isn't there
	if s := f.Section(".interp"); s != nil {
		text, _ := io.ReadAll(io.LimitReader(s.Open(), 4096))
		b.loader = strings.TrimRight(string(text), "\x00")
	}
	imported, _ := f.DynamicVersionNeeds()
	for _, library := range imported {
		for _, version := range library.Needs {
			b.versions = append(b.versions, version.Dep)
		}
	}
	paths, _ := f.DynString(elf.DT_RUNPATH)
	b.hasRunPath = len(paths) > 0
	if !b.hasRunPath {
		paths, _ = f.DynString(elf.DT_RPATH)
	}
	paths = filepath.SplitList(strings.Join(paths, ":"))
	for i, library := range b.needed { // uv's Python can name its library by a path.
		paths = append(paths, path.Dir(library))
		b.needed[i] = path.Base(library)
	}
	for _, folder := range paths {
		if rest, moves := strings.CutPrefix(strings.Replace(folder, "${ORIGIN}", "$ORIGIN", 1), "$ORIGIN"); moves {
			b.folders = append(b.folders, filepath.Join(filepath.Dir(name), rest))
		}
	}
	return b
}

// addLibraries adds the libraries that the pack's binaries find in Python's folder, and returns those that the pack lacks.
func (d *draft) addLibraries() ([]string, error) {
	for _, name := range d.entries.Names() {
		if err := d.addLibrariesOf(name); err != nil {
			return nil, err
		}
	}
	lacked := maps.Clone(d.needs.libraries)
	for name := range d.entries {
		delete(lacked, path.Base(name))
	}
	return slices.Sorted(maps.Keys(lacked)), nil
}

func (d *draft) addLibrariesOf(name string) error {
	e := d.entries[name]
	mayBeBinary := e.Mode&0o100 != 0 || strings.Contains(path.Base(name), ".so")
	if !mayBeBinary || d.needs.read[name] {
		return nil
	}
	d.needs.read[name] = true
	b := readBinary(e.Source)
	if b.machine != d.needs.python.machine {
		return nil
	}
	d.needs.versions = append(d.needs.versions, b.versions...)
	for _, library := range b.needed {
		d.needs.libraries[library] = true
		found := d.findInPython(b, library)
		if found == "" {
			continue
		}
		name := path.Join(pack.PythonFolder, found)
		if err := d.entries.Add(name, filepath.Join(d.python.Prefix, found)); err != nil {
			return err
		}
		if err := d.addLibrariesOf(name); err != nil {
			return err
		}
	}
	return nil
}

// findInPython returns the path in Python's folder at which the loader finds a library for b; empty: there is none.
func (d *draft) findInPython(b binary, library string) string {
	if d.NoPython {
		return ""
	}
	folders := b.folders
	if !b.hasRunPath && !d.needs.python.hasRunPath {
		folders = slices.Concat(folders, d.needs.python.folders)
	}
	for _, folder := range folders {
		inside, isInside := strings.CutPrefix(filepath.Join(folder, library), d.python.Prefix+"/")
		if _, err := os.Stat(filepath.Join(folder, library)); err == nil && isInside {
			return inside
		}
	}
	return ""
}

// librariesOfSystem lists what a machine must have. A library that this machine lacks too serves a part
// of a package that the adapter can't have used, such as one for a GPU.
func (d *draft) librariesOfSystem() ([]string, error) {
	all, err := d.addLibraries()
	optional := pack.MissingLibraries(all)
	if len(optional) > 0 {
		d.warnf("parts of the packages also need %s, which this machine lacks", strings.Join(optional, ", "))
	}
	return d.withDependencies(slices.DeleteFunc(all, func(name string) bool { return slices.Contains(optional, name) })), err
}

// withDependencies adds what this machine's libraries need in turn, as libstdc++ needs libgcc_s.
func (d *draft) withDependencies(libraries []string) []string {
	folders, all := pack.LibraryFolders(), map[string]bool{}
	for len(libraries) > 0 {
		name := libraries[0]
		libraries = libraries[1:]
		if all[name] {
			continue
		}
		all[name] = true
		for _, folder := range folders {
			if b := readBinary(filepath.Join(folder, name)); b.machine == d.needs.python.machine {
				libraries = append(libraries, b.needed...)
				break
			}
		}
	}
	return slices.Sorted(maps.Keys(all))
}
