//go:build linux

package shim_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/shim"
)

func TestPairStartsInAProgramWithInitializers(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	program := filepath.Join(folder, "program")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, "./testdata/initializers").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := os.WriteFile(filepath.Join(folder, "settings.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for failsIn, want := range map[string]string{"none": "<nil>", "snakepit-guard": "the lock is taken", "snakepit-shim": "the lock is taken"} {
		dir := config(t).Dir
		cmd := exec.CommandContext(t.Context(), program, dir)
		cmd.Dir, cmd.Env = folder, append(os.Environ(), "FAILS_IN="+failsIn)
		if out, err := cmd.Output(); err != nil || !strings.Contains(string(out), want) {
			t.Errorf("failing in %s: got %q (%v), want %q", failsIn, out, err, want)
		}
		until(t, "the pair has ended", func() bool { return !shim.InUse(dir) })
	}
}
