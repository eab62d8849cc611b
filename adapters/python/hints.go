package python

import (
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/uvproject"
	"github.com/snakepit-go/snakepit/internal/venv"
)

// hints explain the errors of a Python that can't run the SDK. Each has a command that
// works as it stands. dir is the folder of relative names.
func (p interpreter) hints(dir string) []driver.Hint {
	missing := p.missing(dir)
	if uvproject.IsUnlocked(dir) {
		missing += ". A uv project only needs `uv lock`"
	}
	again := "`" + venv.Uninstall(p.path, "snakepit") + "`, then `" + installCommand(p.environment()) + "`"
	noEditions := "the Python SDK is too old for editions: run `" + installCommand(p.environment()) + "`"
	const needsThreads = "raise limit_processes or limit_memory: a worker needs about 20 threads of its own"
	return []driver.Hint{
		{Match: "is too old: 3.11 or newer is needed", Hint: "point the knob python at a newer interpreter: --set python=/path/to/python3"},
		{Match: "hides the Python SDK", Hint: "if the file is yours, rename it. If pip has installed it, it's another project of the same name: run " + again},
		// The SDK's own first line can't fail.
		{Match: `snakepit/__init__.py", line 1, in <module>`, Hint: "another project named snakepit is installed over the Python SDK: run " + again},
		{Match: "the Python SDK isn't installed for", Hint: missing},
		{Match: "No module named snakepit", Hint: missing},
		{Match: "'snakepit' has no attribute 'edition'", Hint: noEditions},
		{Match: "cannot import name 'edition' from 'snakepit'", Hint: noEditions},
		{Match: "the host speaks", Hint: p.unfit()},
		{Match: "of the lane, this one", Hint: p.unfit()},
		{Match: "can't start new thread", Hint: needsThreads},
		{Match: "pthread_create failed", Hint: needsThreads}, // from gRPC, which then aborts
	}
}

// unfit returns the hint for an SDK that is too old or too new for this host.
func (p interpreter) unfit() string {
	return "the Python SDK in " + p.environment() + " doesn't fit this host: run `" + installCommand(p.environment()) + "`"
}

// missing returns the hint for a missing SDK. It says how to install the SDK where the next start looks
// for it.
func (p interpreter) missing(dir string) string {
	fresh := filepath.Join(dir, ".venv")
	switch {
	case p.passed != "":
		return "run `" + installCommand(p.passed) + "`: without the SDK that environment isn't used"
	case !venv.Managed(p.path):
		return "run `" + installCommand(p.environment()) + "`, or point the knob python at an environment that has the SDK"
	case p.asked:
		return "pip may not install into " + p.path + ": run `" + installCommand(fresh) + "`, and set the knob python to " + fresh
	default:
		return "run `" + installCommand(fresh) + "`: it makes that environment, and workers then use it"
	}
}

// environment returns where the SDK is to be installed. That's the interpreter's environment, or the
// interpreter itself if it's in no environment.
func (p interpreter) environment() string {
	if env := venv.Of(p.path); env != "" {
		return env
	}
	return p.path
}
