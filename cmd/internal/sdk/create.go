package sdk

import (
	"context"
	"os"
	"os/exec"

	"github.com/snakepit-go/snakepit/internal/program"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// create makes an environment, with uv if it's there, else with a Python that can. What a
// failed attempt leaves is removed.
func (t tools) create(ctx context.Context, dir string) error {
	_, err := os.Stat(dir)
	fresh := os.IsNotExist(err)
	path, args, err := t.maker(ctx)
	if err != nil {
		return err
	}
	t.progress("making the environment " + dir)
	tail, err := t.run(ctx, path, append(args, dir)...)
	if err == nil {
		return nil
	}
	if fresh {
		_ = os.RemoveAll(dir) // the failure is what matters
	}
	return failure(ctx, err, "make the environment "+dir, path, tail)
}

// maker is the command that makes environments.
func (t tools) maker(ctx context.Context) (path string, args []string, err error) {
	if uv, err := exec.LookPath("uv"); err == nil {
		return uv, []string{"venv", "--seed", "--python", ">=3.11"}, nil
	}
	partial := ""
	for _, name := range []string{"python3", "python3.15", "python3.14", "python3.13", "python3.12", "python3.11", "python"} {
		path, ok := program.OnPath(name)
		if !ok {
			continue
		}
		if _, err := t.run(ctx, path, "-c", "import sys; sys.exit(sys.version_info < (3, 11))"); err != nil {
			continue
		}
		if _, err := t.run(ctx, path, "-c", "import ensurepip, venv"); err == nil {
			return path, []string{"-m", "venv"}, nil
		}
		if partial == "" {
			partial = path
		}
	}
	if ctx.Err() != nil {
		return "", nil, failure(ctx, nil, "look for a Python", "", nil)
	}
	if partial != "" {
		e := errdefs.New(errdefs.InvalidConfig, "%s lacks the modules venv and ensurepip, which some systems package separately", partial)
		e.Hint = "install it (Debian and Ubuntu: apt-get install python3-venv), or uv, and run this again"
		return "", nil, e
	}
	e := errdefs.New(errdefs.InvalidConfig, "Python 3.11 or newer is needed to make an environment, and none is on PATH")
	e.Hint = "install one, or uv, which brings its own, and run this again"
	return "", nil, e
}
