//go:build integration && linux

package integration_test

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestJobsExampleIndexesEachPartOnce(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	example := filepath.Join(p.dir, "jobs")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", example, "../examples/jobs").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	cmd := exec.CommandContext(t.Context(), example, "-python", program.Python(t))
	cmd.Dir, cmd.Env = program.Root(t), append(p.env, "TMPDIR="+p.dir)
	out, err := cmd.CombinedOutput()
	story := regexp.MustCompile(`(?s)kill -9 of the service, with [23]\d of 40 .* 40 parts: budget, launch\.\nStill queued: schedule:.* 40 lines .* exactly once\.\n$`)
	if err != nil || !story.Match(out) {
		t.Errorf("%v\n%s", err, out)
	}
	for _, pattern := range []string{"spj-*", "snakepit/*"} {
		if left, _ := filepath.Glob(filepath.Join(p.dir, pattern)); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
}
