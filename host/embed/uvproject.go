package embed

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit/adapters/program"
	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/adapters/python/environment"
	"github.com/snakepit-go/snakepit/adapters/python/venv"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/files"
)

// orUVProject returns the environment in which pool i starts. That is spec, unless no worker could start
// there for lack of the SDK, and the adapter lies in a uv project. The pool then runs as with the knob project.
func (s *settings) orUVProject(ctx context.Context, i int, spec environment.Spec) environment.Spec {
	p, cmd := s.knobsOf(i), s.pools[i].Command
	isChosen := spec.Named || spec.Script != "" || spec.Requirements != "" || spec.Project != "" || len(spec.Packages) > 0
	hasOwnFolder := spec.Lock != "" && !s.deployed.Has(p.Name) && !strings.HasPrefix(p.Settings.Adapter, "builtin:")
	if isChosen || !hasOwnFolder || p.Settings.Sandbox { // A build would run the project's code outside the sandbox.
		return spec
	}
	folder := spec.Dir
	if file := python.File(p.Settings.Adapter); file != "" {
		folder = filepath.Dir(pathOfKnob(p, "adapter", file))
	}
	project := uvProjectAround(folder)
	if project == "" || findsSDK(ctx, cmd) {
		return spec
	}
	spec.Project, spec.Dir, spec.Lock = project, project, filepath.Join(project, filepath.Base(spec.Lock))
	spec.Python = cmp.Or(pythonOfProject(ctx, spec), spec.Python)
	return spec
}

// uvProjectAround returns the nearest folder with a pyproject.toml, if that or a workspace above it has a
// uv.lock. Another user's project above code doesn't count, as in /tmp, since its build would run that user's code.
func uvProjectAround(code string) string {
	folder := code
	for ; !hasFile(folder, "pyproject.toml"); folder = filepath.Dir(folder) {
		if folder == filepath.Dir(folder) {
			return ""
		}
	}
	if folder != code && !files.SameOwner(code, filepath.Join(folder, "pyproject.toml")) {
		return ""
	}
	for above := folder; !hasFile(above, "uv.lock"); above = filepath.Dir(above) {
		if above == filepath.Dir(above) {
			return ""
		}
	}
	return folder
}

func hasFile(folder, name string) bool {
	_, err := os.Stat(filepath.Join(folder, name))
	return err == nil
}

// findsSDK reports whether a worker's Python finds a package snakepit, wherever that is.
func findsSDK(ctx context.Context, worker driver.Command) bool {
	if env := venv.Of(worker.Path); env != "" && venv.HasSDK(env) {
		return true
	}
	const look = "import sys,importlib.util as u;s=u.find_spec('snakepit');sys.exit(not (s and s.origin))"
	cmd := exec.CommandContext(ctx, worker.Path, "-c", look) //nolint:gosec // the workers' own Python
	cmd.Env, cmd.Dir = append(os.Environ(), worker.Env...), worker.Dir
	return cmd.Run() == nil
}

// pythonOfProject returns the Python that uv has chosen for a project, or would choose. It's empty without uv.
func pythonOfProject(ctx context.Context, spec environment.Spec) string {
	if own := filepath.Join(spec.Project, ".venv"); venv.Usable(own) {
		return venv.Interpreter(own)
	}
	uv, ok := program.OnPath("uv")
	if !ok {
		return ""
	}
	found, _ := pythonOfUV(ctx, uv, spec) // the build says which Python the project wants
	return found
}
