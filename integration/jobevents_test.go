//go:build integration && linux

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestUpgradeLetsTheJobsOfAChangedPoolFinishWhileTheHostServes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	data, signal := "--data-dir="+filepath.Join(p.dir, "data"), filepath.Join(p.dir, "signal")
	p.adapter(t, "chores.py")
	configure := func(sender string) {
		text := "{adapter: chores.py, pool_size: 2, upgrade_wait: 100ms, env: {SENDER: " + sender + "}}"
		if err := os.WriteFile(filepath.Join(p.dir, "snakepit.yaml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	configure("old")
	p.servePools(t, "-c", "snakepit.yaml", data)
	p.must(t, "submit", "until", "path="+signal, "--id", "long", data)
	eventually(t, "the job runs", func() bool { return strings.Contains(p.must(t, "jobs", "show", "long", data), "waiting") })
	configure("new")
	upgrade := p.command(t.Context(), "upgrade", data)
	if err := upgrade.Start(); err != nil {
		t.Fatal(err)
	}
	defer p.must(t, "stop", "--force", data)
	eventually(t, "the upgrade waits", func() bool {
		return strings.Contains(p.run(t, "status", data).stdout, "an upgrade waits for the running jobs")
	})
	p.must(t, "call", "describe", "code=007", data)
	if err := os.WriteFile(signal, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := upgrade.Wait(); err != nil {
		t.Fatal(err)
	}
	if got := p.must(t, "result", "long", data); strings.TrimSpace(got) != "found" {
		t.Errorf("the job gives %q", got)
	}
}

func TestNoJobThatWaitsInABackupHasChangedItsMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	data, restored := "--data-dir="+filepath.Join(p.dir, "data"), "--data-dir="+filepath.Join(p.dir, "restored")
	adapter := p.adapter(t, "chores.py")
	p.serve(t, adapter, "--workers", "2", data)
	large := fmt.Sprintf(`{"code": %q}`, strings.Repeat("x", 8<<20)) // The copy of the jobs takes as long as many steps.
	if o := p.runWithInput(t, large, "submit", "describe", "--json", "@-", "--after", "1h", data); o.code != 0 {
		t.Fatalf("%+v", o)
	}
	p.must(t, "submit", "chain", "step=1", "--session", "s", data)
	eventually(t, "some steps", func() bool { return p.run(t, "jobs", "show", "s/step-5", data).code == 0 })
	p.must(t, "cluster", "backup", "backup", data)
	p.must(t, "stop", data)
	p.must(t, "cluster", "restore", "backup", restored)
	p.serve(t, adapter, "--workers", "1", restored)
	step, _ := strconv.Atoi(strings.TrimSpace(p.must(t, "call", "last_step", "--session", "s", restored)))
	if o := p.run(t, "jobs", "show", fmt.Sprint("s/step-", step), restored); step < 4 || o.code != 0 || strings.Contains(o.stdout, "queued") {
		t.Errorf("the memory has step %d, whose job is %+v", step, o)
	}
}
