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
	"github.com/snakepit-go/snakepit/host/config"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/uvproject"
)

// environmentOf describes the Python environment of pool i, for every command. An adapter in a uv project gets that
// project's, unless its pool names packages, or a Python that has the SDK.
func (s *settings) environmentOf(ctx context.Context, i int) environment.Spec {
	p, spec := s.knobsOf(i), s.statedEnvironmentOf(i)
	project := s.uvProjectOf(p, spec)
	// A build would run the project's code outside the sandbox.
	if project != "" && !p.Settings.Sandbox && !s.runsInOwnPython(ctx, i) {
		spec = spec.WithProject(project)
	}
	if !spec.Named && spec.Project != "" && uvproject.Around(spec.Project, s.bundleOf(p)).Dir != "" {
		spec.Python = cmp.Or(pythonOfProject(ctx, spec), spec.Python)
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

// runsInOwnPython reports whether pool i names a Python that has the SDK. Only its bundle speaks for a deployed pool,
// since a node's knob python is for any code that the node may get.
func (s *settings) runsInOwnPython(ctx context.Context, i int) bool {
	p := s.knobsOf(i)
	isOfNode := s.deployed.Has(p.Name) && folderOfKnob(p, "python") != s.deployed.Dir
	return p.Settings.Python != "" && !isOfNode && findsSDK(ctx, s.pools[i].Command)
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
