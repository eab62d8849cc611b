package packer

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"path"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/adapters/exec"
	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/cmd/internal/deploying"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/bundle/packing"
	"github.com/snakepit-go/snakepit/internal/environment"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// source is the code that is to be packed.
type source struct {
	folder  string // absolute
	adapter string // relative to folder
	config  string // the name of the configuration in folder; empty: none was named
	spec    environment.Spec
}

// findSource chooses the folder: the configuration's, else the project's, else that of the adapter's file, else the current one.
func findSource(cfg assembly.Config) (source, error) {
	found, err := assembly.Examine(cfg)
	if err != nil {
		return source{}, err
	}
	if len(found.Pools) != 1 {
		return source{}, pack.Refusef("pack each pool's adapter by itself", "a pack has one adapter, and %s has %d pools", cfg.File, len(found.Pools))
	}
	s := source{adapter: found.Pools[0].Settings.Adapter, spec: found.Pools[0].Environment}
	if strings.HasPrefix(s.adapter, exec.Prefix) || strings.HasPrefix(s.adapter, "builtin:") || s.spec.Lock == "" {
		return s, pack.Refusef("name a Python file or a module", "the adapter %s can't be packed", s.adapter)
	}
	if cfg.File != "" {
		s.config = filepath.Base(cfg.File)
	}
	project := found.Pools[0].UVProject
	if project == "" && s.spec.NamesPackages() {
		return s.located(found.Config.Folder())
	}
	return s.withUnnamedPackages(found.Config.Folder(), project)
}

// withUnnamedPackages locates a source whose pool names no packages. It gets its uv project, if it has one and no file of
// requirements, and otherwise the lists in its folder.
func (s source) withUnnamedPackages(ofConfig, uvProject string) (source, error) {
	s.spec.Project = ""
	plain, err := s.located(ofConfig)
	if err != nil {
		return s, err
	}
	plain.spec = plain.spec.WithProject(plain.folder)
	plain.spec.Requirements, plain.spec.Project = bundle.ListsIn(plain.folder)
	if uvProject == "" || plain.spec.Requirements != "" {
		return plain, nil
	}
	// A module and a configuration's paths are relative to their folder, so that can't give way to the project's.
	isBound := ofConfig != "" || python.File(s.adapter) == ""
	if inside, _ := filepath.Rel(plain.folder, uvProject); isBound && !filepath.IsLocal(inside) { // both are absolute
		return s, pack.Refusef("name the adapter's file, or pack its module or configuration from the project's folder",
			"only the folder %s would be packed, and its uv project is %s", plain.folder, uvProject)
	}
	s.spec = s.spec.WithProject(uvProject)
	return s.located(ofConfig)
}

// located returns the source with its folder, and with an adapter that is relative to it.
func (s source) located(ofConfig string) (_ source, err error) {
	named := python.File(s.adapter)
	s.folder, err = filepath.Abs(cmp.Or(ofConfig, s.spec.Project, filepath.Dir(named)))
	if err != nil || named == "" {
		return s, err
	}
	file := named
	if !filepath.IsAbs(file) {
		file, _ = filepath.Abs(filepath.Join(ofConfig, file)) // Examine has found it
	}
	inside, err := filepath.Rel(s.folder, file)
	if err != nil || !filepath.IsLocal(inside) {
		return s, pack.Refusef("move the adapter into the packed folder", "only the folder %s is packed, and %s is outside it", s.folder, file)
	}
	s.adapter = inside + strings.TrimPrefix(s.adapter, named)
	return s, nil
}

func (d *draft) addAdapter(context.Context) error {
	folder, err := packing.ScanCode(d.source.folder, d.source.config, bundle.Tally{MaxEntries: pack.MaxEntries, MaxSize: pack.MaxSize})
	if err != nil {
		return pack.Refusef("the file "+bundle.IgnoreFile+" in that folder can list what the pack doesn't need",
			"%s can't be packed: %s", d.source.folder, errdefs.Of(err).Message)
	}
	if config := cmp.Or(d.source.config, packing.ConfigOf(d.source.folder)); config != "" {
		d.sayf("the knobs of %s aren't packed: set them, such as sandbox or env, where the pack runs", filepath.Base(config))
	}
	leftOut := folder.LeftOut
	for name, file := range folder.All {
		if d.belongsToHost(name, file) {
			leftOut = append(leftOut, name)
		} else if err := d.entries.Add(path.Join(pack.AppFolder, name), file); err != nil {
			return err
		}
	}
	if len(leftOut) > 0 {
		d.sayf("left out: %s", deploying.ListPaths(leftOut))
	}
	if len(folder.WithKeys) > 0 {
		d.warnf("the pack has the private keys in %s; in %s, a line `NAME` leaves a file out, and `!NAME` ends this warning",
			deploying.ListPaths(folder.WithKeys), bundle.IgnoreFile)
	}
	if file := python.File(d.source.adapter); file != "" && d.entries[path.Join(pack.AppFolder, file)].Source == "" {
		return pack.Refusef("a line `!"+file+"` in "+bundle.IgnoreFile+" takes it in", "an ignore file leaves out the adapter %s", file)
	}
	return d.removePasswords()
}

// belongsToHost reports whether a file is a host's configuration, a pack, or a part of the Go program that
// carries the pack. Each pack would otherwise contain the one before it.
func (d *draft) belongsToHost(name, file string) bool {
	switch base := path.Base(name); {
	case name == d.source.config, name == "snakepit.yml", files.Same(file, d.Out), pack.IsFile(nil, file):
		return true
	case base == "go.mod", base == "go.sum", path.Ext(base) == ".go":
		return true
	}
	build, err := buildinfo.ReadFile(file)
	isSnakepit := func(m *debug.Module) bool { return m.Path == "github.com/snakepit-go/snakepit" }
	return err == nil && slices.ContainsFunc(append(build.Deps, &build.Main), isSnakepit)
}
