package embed

import (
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
	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/pack"
)

// fromFiles copies Config.FS to the cache, and returns the command and the environment of a pool in that copy.
func fromFiles(ctx context.Context, p config.Pool, code shipped, cache pack.Cache) (cmd driver.Command, spec environment.Spec, err error) {
	root, err := cache.Copy(ctx, code.fsys)
	if err != nil {
		return cmd, spec, err
	}
	base, err := findPython(p)
	if uv, ok := program.OnPath("uv"); ok && p.Settings.Python == "" && !isRecentPython(ctx, base) {
		base, err = pythonOfUV(ctx, uv, cache)
	}
	if err != nil {
		return cmd, spec, err
	}
	if cmd, err = (python.Target{Adapter: p.Settings.Adapter, Interpreter: base, Dir: root}).Command(); err != nil {
		return cmd, spec, err
	}
	spec = environmentInCopy(p, base, root, filepath.Join(root, filepath.Dir(code.file)))
	if cache.Environments == "" || !strings.HasPrefix(root, cache.Environments) { // That folder can't be written.
		spec.Cache = filepath.Join(filepath.Dir(root), "environments")
	}
	return cmd, spec, nil
}

// environmentInCopy describes the environment of a pool whose files are below root. folder has the adapter.
func environmentInCopy(p config.Pool, base, root, folder string) environment.Spec {
	k := &p.Settings
	k.Adapter = python.File(k.Adapter)
	for _, named := range []*string{&k.Adapter, &k.Requirements, &k.Project} {
		if *named != "" && !filepath.IsAbs(*named) {
			*named = filepath.Join(root, *named)
		}
	}
	if !namesPackages(*k) && !environment.HasMetadata(k.Adapter) {
		k.Requirements, k.Project = bundle.ListsIn(folder)
		if env := venv.Of(base); env == "" || !venv.HasSDK(env) {
			k.Packages = []string{"snakepit-sdk"} // A shipped program has no `install-sdk`.
		}
	}
	spec := environmentFor(p, base, root)
	if _, err := os.Stat(spec.Lock); err != nil {
		return environmentFor(p, base, folder)
	}
	return spec
}

func isRecentPython(ctx context.Context, python string) bool {
	return exec.CommandContext(ctx, python, "-ISc", "import sys;sys.exit(sys.version_info<(3,11))").Run() == nil
}

// pythonOfUV returns an interpreter that uv has, or downloads.
func pythonOfUV(ctx context.Context, uv string, cache pack.Cache) (string, error) {
	var said strings.Builder
	cmd := exec.CommandContext(ctx, uv, "run", "--no-project", "--python", ">=3.11", "python", "-Ic", "import sys;print(sys._base_executable)")
	cmd.Stderr = &said
	ended := cache.Observe()
	defer ended()
	out, err := cmd.Output()
	if err != nil {
		return "", pack.Refusef("install Python 3.11 or newer, or ship a pack", "this machine has no Python that fits, and uv can't get one: %v: %s", err, &said)
	}
	return strings.TrimSpace(string(out)), nil
}
