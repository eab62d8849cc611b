//go:build integration && linux

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// exclusiveAdapter can't be set up twice at once, and notes each import.
const exclusiveAdapter = `import fcntl, os
from snakepit import Adapter, tool

with open(__file__ + ".imports", "a") as imports:
    print(os.environ.get("CUDA_VISIBLE_DEVICES"), file=imports)

class Only(Adapter):
    def setup(self):
        self.lock = open(os.path.dirname(__file__) + "/only.lock", "w")
        fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)

    @tool
    def version(self) -> int:
        return %d
`

func TestUpgradeTriesChangedPoolsAndRefusesAFailedTrialUnlessForced(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write(t, "one.py", fmt.Sprintf(exclusiveAdapter, 1))
	p.write(t, "host.yaml", "adapter: one.py\npool_size: 1\n")
	s := p.servePools(t, "-c", "host.yaml", "-o", "json")
	p.write(t, "typo.py", "def (:\n")
	p.write(t, "needy.py", "import not_installed\n")
	for adapter, want := range map[string]string{
		"typo.py": "SyntaxError", "needy.py": "No module named 'not_installed'", "one.py:Other": "has no 'Other'",
	} {
		p.write(t, "host.yaml", "adapter: "+adapter+"\npool_size: 1\n")
		p.wantFailure(t, want, "upgrade")
	}
	if got := decode[readyLine](t, p.must(t, "status", "-o", "json")); got.PID != s.cmd.Process.Pid || p.must(t, "call", "version") != "1\n" {
		t.Fatalf("process %d serves, want the old host with its worker", got.PID)
	}

	p.write(t, "two.py", fmt.Sprintf(exclusiveAdapter, 2))
	p.write(t, "host.yaml", "adapter: two.py\npool_size: 1\n")
	p.wantFailure(t, "BlockingIOError", "upgrade")
	p.must(t, "upgrade", "--force")
	if got := p.must(t, "call", "version"); got != "2\n" {
		t.Errorf("after a trial that the old worker's lock has failed, the answer is %s", got)
	}
	p.write(t, "two.py", "def (:\n")
	unchanged := decode[readyLine](t, p.must(t, "upgrade", "-o", "json"))
	if got := p.must(t, "call", "version"); got != "2\n" {
		t.Errorf("after an upgrade that keeps the workers, the answer is %s", got)
	}
	p.stopHost(t, unchanged.PID)
}

func TestReloadAndDeployReplaceTheWorkerThatHasTheOnlyGPU(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	if err := os.Mkdir(filepath.Join(p.dir, "app"), 0o700); err != nil {
		t.Fatal(err)
	}
	p.env = append(p.env, "CUDA_VISIBLE_DEVICES=0")
	p.write(t, "app/model.py", fmt.Sprintf(exclusiveAdapter, 1))
	p.serve(t, "app/model.py", "--workers", "1", "--set", "gpus_per_worker=1")
	p.write(t, "app/model.py", "import not_installed\n")
	p.wantFailure(t, "No module named 'not_installed'", "reload")
	if got := p.must(t, "call", "version"); got != "1\n" {
		t.Errorf("after a reload of broken code, the answer is %s", got)
	}
	p.write(t, "app/model.py", fmt.Sprintf(exclusiveAdapter, 22))
	p.must(t, "reload")
	if got := p.must(t, "call", "version"); got != "22\n" {
		t.Errorf("after the reload, the answer is %s", got)
	}
	imports, err := os.ReadFile(filepath.Join(p.dir, "app", "model.py.imports"))
	if devices := strings.Fields(string(imports)); err != nil || len(devices) != 3 || devices[1] != "-1" || devices[2] != devices[0] {
		t.Errorf("the imports have seen the devices %q, want none in the trial: %v", devices, err)
	}

	p.write(t, "app/model.py", strings.ReplaceAll(fmt.Sprintf(exclusiveAdapter, 333), "os.path.dirname(__file__)", fmt.Sprintf("%q", filepath.Join(p.dir, "app"))))
	p.write(t, "app/snakepit.yaml", "pools: {default: {adapter: model.py}}\n")
	p.must(t, "deploy", "app")
	if got := p.must(t, "call", "version"); got != "333\n" {
		t.Errorf("after the deploy, the answer is %s", got)
	}
}
