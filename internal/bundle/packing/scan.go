package packing

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Folder is the list of what a bundle takes from a folder.
type Folder struct {
	Files    int
	Assumed  []string // the lines of the ConfigFile that was made for a folder without one
	LeftOut  []string // the paths that the bundle lacks, without caches and the folders of version control
	WithKeys []string // the files of the bundle that have a private key, and that no IgnoreFile names

	root    string // absolute, and without links
	config  []byte
	entries []entry
	omitted map[string]bool // the names of all that is left out
	tally   bundle.Tally
}

// entry is a file or a folder. A link is an entry with the content of its target.
type entry struct {
	name   string // in the bundle
	source string // on disk
	mode   fs.FileMode
	size   int64
	isLink bool
}

// visit is a folder that is being listed.
type visit struct {
	dirs    []string // on disk: the folders on the way to it, and then itself
	base    string   // what the names of its entries begin with
	ignores ignores
}

// Scan lists a folder. source is the folder, a YAML file in it that takes the place of ConfigFile, or the adapter's Python file.
func Scan(source string) (*Folder, error) {
	f, err := scan(source)
	if err != nil && errdefs.ReasonOf(err) == "" {
		return nil, errdefs.Wrap(errdefs.InvalidArguments, err, "%s can't be deployed", source)
	}
	return f, err
}

// ScanCode lists the absolute folder dir as Scan does, but without a ConfigFile, and under the limits of tally.
// config is the name of the folder's configuration; empty: the usual one.
func ScanCode(dir, config string, tally bundle.Tally) (*Folder, error) {
	f := &Folder{tally: tally}
	return f, f.listAll(dir, cmp.Or(config, configIn(dir)))
}

// All yields the name of each file and folder, and its path on disk.
func (f *Folder) All(yield func(name, source string) bool) {
	for _, e := range f.entries {
		if !yield(e.name, e.source) {
			return
		}
	}
}

// Size is the number of bytes in all files.
func (f *Folder) Size() int64 { return f.tally.Size() }

func scan(source string) (*Folder, error) {
	from, err := locate(source)
	if err != nil {
		return nil, err
	}
	f := &Folder{Files: 1}
	if err := f.listAll(from.dir, from.config); err != nil {
		return nil, err
	}
	if f.config, err = f.readConfig(from); err != nil {
		return nil, err
	}
	return f, f.tally.Add(bundle.ConfigFile, int64(len(f.config)))
}

func (f *Folder) listAll(dir, config string) (err error) {
	f.omitted = map[string]bool{}
	if f.root, err = filepath.EvalSymlinks(dir); err != nil {
		return err
	}
	top, err := topIgnores(f.root, config)
	if err != nil {
		return err
	}
	if err := f.list(visit{dirs: []string{f.root}, ignores: top}); err != nil {
		return err
	}
	return f.checkLinks()
}

func (f *Folder) list(v visit) error {
	dir := v.dirs[len(v.dirs)-1]
	children, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if v.ignores, err = v.ignores.within(dir, v.base); err != nil {
		return err
	}
	for _, child := range children {
		e := entry{name: v.base + child.Name(), source: filepath.Join(dir, child.Name()), isLink: child.Type() == fs.ModeSymlink}
		if st, err := os.Stat(e.source); err == nil { // add reports the error, unless the entry is left out
			e.mode, e.size = st.Mode(), st.Size()
		}
		if e.name == bundle.ConfigFile || e.name == bundle.FollowsUVFile || f.leavesOut(e, v.ignores) {
			continue
		}
		if err := f.add(e, v); err != nil {
			return err
		}
	}
	return nil
}

// leavesOut decides whether the bundle lacks an entry, and notes that in LeftOut. It also fills WithKeys.
func (f *Folder) leavesOut(e entry, ig ignores) bool {
	p := ig.decisive(e)
	ignored := p != nil && !p.keeps
	key := noKey
	if !ignored && !ig.names(e) {
		key = findKey(e)
	}
	isSecret := key == keyFile && lastMatch(ig.own, e.name, e.mode) == nil
	if key != noKey && !isSecret {
		f.WithKeys = append(f.WithKeys, e.name)
	}
	if !ignored && !isSecret && !isMachineState(e) {
		return false
	}
	f.omitted[e.name] = true
	if !ignored || !p.quiet {
		f.LeftOut = append(f.LeftOut, e.name)
	}
	return true
}

// isMachineState reports whether an entry is of no use on another machine, whatever its name: a
// socket, a pipe, a Python environment, or the data directory of a host.
func isMachineState(e entry) bool {
	has := func(name string) bool {
		_, err := os.Lstat(filepath.Join(e.source, name))
		return err == nil
	}
	if !e.mode.IsDir() {
		return e.mode&(fs.ModeSocket|fs.ModeNamedPipe) != 0
	}
	isDataDir := has("ledger.db") && has("registry")
	return has("pyvenv.cfg") || has("conda-meta") || isDataDir
}

func (f *Folder) add(e entry, v visit) (err error) {
	if e.source, err = f.resolve(e.name, e.source); err != nil {
		return err
	}
	if !e.mode.IsDir() {
		f.Files++
		f.entries = append(f.entries, e)
		return f.tally.Add(e.name, e.size)
	}
	if slices.Contains(v.dirs, e.source) {
		return bundle.Refusef(errdefs.InvalidArguments, "the link %q leads to a folder that contains it", e.name)
	}
	return f.addFolder(e, visit{dirs: append(slices.Clip(v.dirs), e.source), base: e.name + "/", ignores: v.ignores.below(e.name)})
}

// addFolder adds a folder with its content. One that .dockerignore lists stays only if some file in it is kept.
func (f *Folder) addFolder(e entry, inside visit) error {
	entries, leftOut, tally := f.entries, f.LeftOut, f.tally
	if err := f.tally.Add(e.name, 0); err != nil {
		return err
	}
	f.entries = append(f.entries, e)
	if err := f.list(inside); err != nil {
		return err
	}
	if isEmpty := len(f.entries) == len(entries)+1; isEmpty && inside.ignores.docker.lists(e.name) {
		f.entries, f.LeftOut, f.tally = entries, leftOut, tally
		f.LeftOut = append(f.LeftOut, e.name)
	}
	return nil
}

// resolve follows the links in a path, which must stay in the folder.
func (f *Folder) resolve(name, source string) (string, error) {
	target, err := filepath.EvalSymlinks(source)
	if err != nil {
		return "", bundle.Refusef(errdefs.InvalidArguments, "%q can't be read, or is a link that leads nowhere: %v", name, err)
	}
	if inside, err := filepath.Rel(f.root, target); err != nil || !filepath.IsLocal(inside) {
		return "", bundle.Refusef(errdefs.InvalidArguments, "the link %q leaves the folder: it leads to %s", name, target)
	}
	return target, nil
}

// checkLinks refuses a link that would bring in what is left out.
func (f *Folder) checkLinks() error {
	for _, e := range f.entries {
		target, _ := filepath.Rel(f.root, e.source) // resolve has checked it
		for ; target != "."; target = filepath.Dir(target) {
			if name := filepath.ToSlash(target); f.omitted[name] {
				err := errdefs.New(errdefs.InvalidArguments, "%q leads by a link to %q, which is left out", e.name, name)
				err.Hint = "in " + bundle.IgnoreFile + ", list the link, or take its target in with a line `!NAME`"
				return err
			}
		}
	}
	return nil
}

// scripts lists the Python files at the top of the folder.
func (f *Folder) scripts() (all []string) {
	for _, e := range f.entries {
		if strings.HasSuffix(e.name, ".py") && !strings.Contains(e.name, "/") {
			all = append(all, e.name)
		}
	}
	return all
}
