package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
)

// buf is the clone's own buf, or else the one on the PATH.
func buf(root string) string {
	if own, err := exec.LookPath(filepath.Join(root, ".bin", "buf")); err == nil {
		return own
	}
	return "buf"
}

// brokenWire compares the .proto files of two folders, by the rules of the later one's
// buf.yaml.
func brokenWire(ctx context.Context, root, earlier, later string) ([]fault, error) {
	out, err := output(ctx, later, buf(root), "breaking", "--against", earlier, "--error-format", "json")
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || len(out) == 0) {
		return nil, fmt.Errorf("compare the wire (`make tools-proto` builds what that needs): %w", err)
	}
	var faults []fault
	for line := range bytes.Lines(out) {
		var found struct{ Path, Type, Message string }
		if err := json.Unmarshal(line, &found); err != nil {
			return nil, fmt.Errorf("read what buf says of the wire: %w", err)
		}
		faults = append(faults, fault{"wire " + found.Message, found.Path + ", " + found.Type})
	}
	return faults, nil
}
