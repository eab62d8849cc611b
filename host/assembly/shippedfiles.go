package assembly

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/environment"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/internal/program"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/internal/uvproject"
	"github.com/snakepit-go/snakepit/internal/venv"
)

var requiresPython = regexp.MustCompile(`(?m)^#? *requires-python *= *["']([^"']+)["']`)

// fromFiles returns the command and the environment of a pool in root, the copy of Config.FS.
func (s *settings) fromFiles(ctx context.Context, cfg Config, p config.Pool, root string, cache pack.Cache) (cmd driver.Command, spec environment.Spec, err error) {
	spec = environmentInCopy(p, root)
	if _, err := os.Stat(spec.Lock); err != nil && (spec.Requirements != "" || spec.Script != "" || len(spec.Packages) > 0) {
		s.warnOfEnvironment(cfg, p.Name, "Config.FS has no "+strings.TrimPrefix(spec.Lock, root+string(filepath.Separator))+
			", so each machine takes the newest versions that fit: run `snakepit setup`, and ship that lock")
	}
	spec.Cache = cache.EnvironmentsFor(root)
	spec.Python, err = findPython(p)
	if env := venv.Of(spec.Python); env == "" || !venv.HasSDK(env) {
		spec.Packages = append(slices.Clip(spec.Packages), "snakepit-sdk") // A shipped program has no `install-sdk`.
		if uv, ok := program.OnPath("uv"); ok && !spec.Named {
			spec.Python, err = pythonOfUV(ctx, uv, spec)
		}
	}
	if err != nil {
		return cmd, spec, err
	}
	cmd, err = python.Target{Adapter: p.Settings.Adapter, Interpreter: spec.Python, Dir: root}.Command()
	return cmd, spec, err
}

// environmentInCopy describes the packages of a pool whose files are below root. Its lock is there, or beside its
// adapter, or in the adapter's uv project.
func environmentInCopy(p config.Pool, root string) environment.Spec {
	k := &p.Settings
	k.Adapter = python.File(k.Adapter)
	folder := filepath.Join(root, filepath.Dir(k.Adapter))
	for _, named := range []*string{&k.Adapter, &k.Requirements, &k.Project} {
		if *named != "" && !filepath.IsAbs(*named) {
			*named = filepath.Join(root, *named)
		}
	}
	if !namesPackages(*k) && !environment.HasMetadata(k.Adapter) {
		k.Requirements, k.Project = bundle.ListsIn(folder)
		if project := uvproject.Around(folder, root).Dir; project != "" && k.Requirements == "" {
			k.Project, folder = project, project
		}
	}
	spec := environmentFor(p, "", root)
	if _, err := os.Stat(spec.Lock); err != nil {
		return environmentFor(p, "", folder)
	}
	return spec
}

// pythonOfUV returns an interpreter that fits the SDK and the pool's requires-python. uv finds or downloads it.
func pythonOfUV(ctx context.Context, uv string, spec environment.Spec, env ...string) (string, error) {
	wanted := ">=3.11"
	text, _ := os.ReadFile(cmp.Or(spec.Script, filepath.Join(cmp.Or(spec.Project, spec.Dir), "pyproject.toml"))) // the builder reports it
	if decoded, err := userfile.Text(text); err == nil {                                                         // A script may declare another encoding.
		text = decoded
	}
	if found := requiresPython.FindSubmatch(text); found != nil {
		wanted += "," + string(found[1])
	}
	const show = "import sys;print(sys._base_executable)"
	var said strings.Builder
	cmd := exec.CommandContext(ctx, uv, "run", "--no-project", "--no-cache", "--python", wanted, "python", "-Ic", show)
	cmd.Dir, cmd.Stderr = spec.Dir, &said
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.Output()
	if err != nil {
		return "", pack.Refusef("install such a Python, or ship a pack", "uv can't get a Python %s: %v: %s", wanted, err, &said)
	}
	return strings.TrimSpace(string(out)), nil
}
