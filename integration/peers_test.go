//go:build integration && linux

package integration_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// peersHost serves the cases of the folder peers, and returns the host's URL and a token.
func peersHost(t *testing.T, python string, set ...string) string {
	t.Helper()
	p := newPlace(t)
	adapter := filepath.Join(program.Root(t), "integration", "peers", "adapter.py")
	args := append(knobs(append(set, "python="+python)...), "--workers", "1", "-o", "json")
	d := doors{p, observe(t, p.serve(t, adapter, args...))}
	return d.URL + " " + d.token(t, "peers")
}

func TestFunctionsAnswerAsUnderFastAPIAndFastMCP(t *testing.T) {
	slow.Libraries(t)
	t.Parallel()
	python := filepath.Join(program.Root(t), ".bin", "peers", "bin", "python")
	if _, err := os.Stat(python); err != nil {
		t.Fatalf("%v: run `make peers`", err)
	}
	plain := peersHost(t, python)
	withKnobs := peersHost(t, python, "result_aliases=true")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, python, "-m", "pytest", "-q", "--tb=short", "--show-capture=no", "--disable-warnings", "-p", "no:cacheprovider")
	cmd.Dir = "peers"
	cmd.Env = append(newPlace(t).command(ctx).Environ(), "PLAIN_HOST="+plain, "KNOBS_HOST="+withKnobs)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("pytest: %v\n%s", err, out)
	}
	t.Logf("%s", out)
}
