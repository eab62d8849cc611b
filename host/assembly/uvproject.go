package assembly

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/environment"
	"github.com/snakepit-go/snakepit/internal/program"
	"github.com/snakepit-go/snakepit/internal/uvproject"
	"github.com/snakepit-go/snakepit/internal/venv"
)

// environmentOf describes the Python environment of pool i, for every command. An adapter in a uv project gets that
// project's, unless its pool names packages, or its Python has the SDK.
func (s *settings) environmentOf(ctx context.Context, i int) environment.Spec {
	p, spec := s.knobsOf(i), s.statedEnvironmentOf(i)
	project := s.uvProjectOf(p, spec)
	if project != "" && !s.deployAsksForLock(p) && findsSDK(ctx, s.pools[i].Command) {
		return spec
	}
	return s.withUVProject(ctx, p, spec, project)
}

// withUVProject gives an environment the packages of project, which is from uvProjectOf, and a Python that fits them.
func (s *settings) withUVProject(ctx context.Context, p config.Pool, spec environment.Spec, project string) environment.Spec {
	// A build would run the project's code outside the sandbox.
	if project != "" && !p.Settings.Sandbox {
		spec = spec.WithProject(project)
	}
	if !spec.Named && spec.Project != "" && uvproject.Around(spec.Project, s.bundleOf(p)).Dir != "" {
		spec.Python = cmp.Or(pythonOfProject(ctx, spec, s.deployed.Has(p.Name)), spec.Python)
	}
	return spec
}

// uvProjectOf returns the folder of the uv project that a pool's adapter lies in. It's empty if stated names packages.
func (s *settings) uvProjectOf(p config.Pool, stated environment.Spec) string {
	if stated.Lock == "" || stated.NamesPackages() || strings.HasPrefix(p.Settings.Adapter, "builtin:") {
		return ""
	}
	folder := stated.Dir
	if file := python.File(p.Settings.Adapter); file != "" {
		folder = filepath.Dir(pathOfKnob(p, "adapter", file))
	}
	return uvproject.Around(folder, s.bundleOf(p)).Dir
}

// deployAsksForLock reports whether a pool follows its bundle's uv.lock whatever the node's Python has, since that
// Python is for any code that the node may get. A Python that the bundle itself names is taken as it is.
func (s *settings) deployAsksForLock(p config.Pool) bool {
	if !s.deployed.Has(p.Name) || (p.Settings.Python != "" && folderOfKnob(p, "python") == s.deployed.Dir) {
		return false
	}
	_, err := os.Stat(filepath.Join(s.deployed.Dir, bundle.FollowsUVFile))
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
// With prefersOwn, uv looks at spec's own Python first.
func pythonOfProject(ctx context.Context, spec environment.Spec, prefersOwn bool) string {
	if own := filepath.Join(spec.Project, ".venv"); venv.Usable(own) {
		return venv.Interpreter(own)
	}
	uv, ok := program.OnPath("uv")
	if !ok {
		return ""
	}
	var env []string
	if prefersOwn {
		env = []string{"UV_PYTHON_PREFERENCE=system", "PATH=" + filepath.Dir(spec.Python) + string(os.PathListSeparator) + os.Getenv("PATH")}
	}
	found, _ := pythonOfUV(ctx, uv, spec, env...) // the build says which Python the project wants
	return found
}
