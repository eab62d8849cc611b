package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
)

// output runs a command and returns what it prints; the error has its complaints.
func output(ctx context.Context, dir, name string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, name, args...) //nolint:gosec // the commands are this program's own
	var complaints bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &complaints
	cmd.Env = append(os.Environ(), "GOWORK=off")
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("%s %s, in %s: %w\n%s", name, args[0], dir, err, bytes.TrimSpace(complaints.Bytes()))
	}
	return out, nil
}
