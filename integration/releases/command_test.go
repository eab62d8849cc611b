//go:build integration && unix

package releases_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	// patience is far above what any suite, build or command takes.
	patience = 30 * time.Minute
	// cleanupTime is kept free before the deadline of `go test`, which would leave processes behind.
	cleanupTime = 30 * time.Second
)

// bounded is the test's context, with a deadline.
func bounded(t *testing.T) context.Context {
	t.Helper()
	limit := patience
	if deadline, ok := t.Deadline(); ok {
		limit = min(limit, time.Until(deadline)-cleanupTime)
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

// command makes a command in a process group of its own, which the end of ctx stops as a whole.
func command(ctx context.Context, dir, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.SysProcAttr, cmd.WaitDelay = dir, &syscall.SysProcAttr{Setpgid: true}, cleanupTime/2
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	return cmd
}

// output returns what a command prints. The error has what it writes to stderr.
func output(cmd *exec.Cmd) (string, error) {
	out, err := cmd.Output()
	if err != nil {
		var stderr []byte
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			stderr = bytes.TrimSpace(exit.Stderr)
		}
		err = fmt.Errorf("%.300s: %w\n%s", strings.Join(cmd.Args, " "), err, stderr)
	}
	return string(out), err
}

func mustRun(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	out, err := output(command(bounded(t), dir, name, args...))
	if err != nil {
		t.Fatal(err)
	}
	return out
}
