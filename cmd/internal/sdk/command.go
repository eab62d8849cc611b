package sdk

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// stopTime is what pip has to clean up after an interrupt.
	stopTime = 5 * time.Second
	// maxLines is how much of a program's output an error has, and maxLine how much of a line.
	maxLines = 40
	maxLine  = 2000
)

// tools runs other programs for one installation.
type tools struct {
	dir      string // empty but for what they leave; removed afterwards
	progress func(line string)
}

// run runs a program to its end, and returns the last lines that it wrote. Lines that tell
// of progress are passed to t.progress.
func (t tools) run(ctx context.Context, path string, args ...string) ([]string, error) {
	cmd := exec.CommandContext(ctx, path, args...) //nolint:gosec // the user names the Python, and PATH has the rest
	cmd.Dir = t.dir
	cmd.Env = t.environ()
	cmd.WaitDelay = stopTime
	interruptGroup(cmd)
	reader, writer := io.Pipe()
	cmd.Stdout, cmd.Stderr = writer, writer
	var running sync.WaitGroup
	var err error
	running.Go(func() {
		err = cmd.Run()
		_ = writer.Close() // it never fails
	})
	tail := t.follow(reader)
	running.Wait()
	return tail, err
}

// follow reads output to its end.
func (t tools) follow(output io.Reader) (tail []string) {
	lines := bufio.NewReaderSize(output, maxLine)
	for {
		line, cut, err := lines.ReadLine()
		if err != nil {
			return tail
		}
		text := strings.TrimSpace(string(line)) // a copy: the rest of a long line takes its place
		for cut && err == nil {
			_, cut, err = lines.ReadLine()
		}
		if text == "" {
			continue
		}
		tail = append(tail, text)
		if len(tail) > maxLines {
			tail = slices.Clone(tail[1:])
		}
		if strings.HasPrefix(text, "Downloading ") && !strings.Contains(text, ".metadata") {
			t.progress("  " + text)
		}
	}
}

// environ is this process's environment without the variables that would lead a Python to other
// packages. TMPDIR is t.dir, so that the programs' temporary files are removed with that folder.
func (t tools) environ() []string {
	env := slices.DeleteFunc(os.Environ(), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return slices.Contains([]string{"PYTHONPATH", "PYTHONHOME", "PYTHONSTARTUP", "PYTHONSAFEPATH", "__PYVENV_LAUNCHER__", "VIRTUAL_ENV", "TMPDIR"}, name)
	})
	return append(env, "TMPDIR="+t.dir, "PYTHONUTF8=1", "PIP_DISABLE_PIP_VERSION_CHECK=1", "NO_COLOR=1")
}

// failure is the error of a program that failed. what says at which task.
func failure(ctx context.Context, err error, what, path string, tail []string) error {
	if ctx.Err() != nil {
		return errdefs.Wrap(errdefs.Cancelled, context.Cause(ctx), "%s", what)
	}
	name := strings.TrimSuffix(filepath.Base(path), ".exe")
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return errdefs.Wrap(errdefs.StartFailed, err, "%s: %s", what, name)
	}
	e := errdefs.New(errdefs.StartFailed, "%s: %s failed", what, name)
	e.Exit = &errdefs.Exit{Code: exit.ExitCode(), Stderr: tail}
	return e
}
