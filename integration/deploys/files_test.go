//go:build integration && linux

package deploys_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestBundleThatRunsAgainHasItsOwnFiles(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n", "--set=await_deploy=true")
	s.code("a", `@tool
def spoil() -> str:
    found = f"{open('data').read()} {open('sub/data').read()} {os.path.exists('moved')}"
    for name in "data", "snakepit.yaml":
        pathlib.Path(name).write_text("bad")
    os.rename("sub", "moved")
    os.chmod("moved", 0o500)
    os.symlink(site / "outside", "sub")
    return found`)
	s.write("a/data", "one")
	s.write("a/sub/data", "two")
	s.write("outside/data", "other")
	n.want("deploy a", "exit 0")
	for _, back := range []string{"deploy a", "deploy --rollback"} {
		n.want("call spoil", "exit 0\none two False")
		n.want("deploy "+s.code("b", ""), "exit 0")
		n.want(back, "exit 0")
	}
	if len(s.glob("outside/data")) != 1 || len(s.glob("n/deploy/bundles/*/code/moved")) != 0 {
		t.Error("a link was followed, or the rollback has kept a tool's folder")
	}
}

func TestMissingFilesComeBackAndChangedFilesAreNamed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	first := s.member("n1", nil)
	second := s.member("n2", first)
	s.write(s.code("a", "")+"/data.txt", "good")
	first.want("deploy a", "exit 0")
	stored := s.glob("n2/deploy/bundles/*")[0]

	s.check(os.WriteFile(stored+"/code/data.txt", []byte("evil"), 0o600))
	first.want("deploy a", "exit 0…unchanged version=1…on node n2 have changed: data.txt;…!on node n1")

	s.check(os.Remove(stored + "/code/data.txt"))
	s.check(os.Remove(stored + "/bundle.tar"))
	first.want("deploy a", "exit 0…unchanged version=1…on node n2 have changed: data.txt;") // A tool may have used it up.

	s.check(os.WriteFile(stored+"/code/data.txt", []byte("good"), 0o600))
	first.want("deploy a", "exit 0…unchanged version=1…!warning")

	second.stop()
	s.check(os.Remove(stored + "/code/tools.py"))
	second.start()
	for _, name := range []string{"data.txt", "tools.py"} {
		_, err := os.Stat(stored + "/code/" + name)
		s.check(err)
	}
	s.has(settled(first, second), "a")
}

func TestDeployReplacesWorkersWhoseProgramIsNotBundled(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n", "--set=await_deploy=true")
	s.write("run.sh", "exec "+program.Python(t)+` -m snakepit "$SNAKEPIT_BUNDLE_DIR/tools.py"`)
	for _, name := range []string{"a", "b"} {
		s.write(s.code(name, "")+"/snakepit.yaml", fmt.Sprintf("adapter: exec:sh %s/run.sh\ndirectory: %[1]s\n", s.dir))
		n.want("deploy "+name, "exit 0")
		n.want("call version", "exit 0\n"+name+"\n")
	}
}

func TestDeploySaysWhichKnobsCount(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	s.write("host.yaml", "await_deploy: true\nqueue_size: 9\n")
	n := s.host("n", "host.yaml")
	s.write(s.code("a", "")+"/prod.yaml", "adapter: tools.py\npool_size: 2\n")
	n.want("deploy a -c a/prod.yaml", "exit 2…snakepit deploy FOLDER/FILE.yaml")
	for _, pair := range []string{"pool_size=2", "env.A=b", "pools.ml.slots=2", "adapter=x.py"} {
		n.want("deploy a --set "+pair, "exit 2…snakepit pools set")
	}
	s.write("a/prod.yaml", "adapter: tools.py\npool_sise: 2\n")
	n.want("deploy a/prod.yaml", "prod.yaml:2…!snakepit.yaml…!exit 0")
	s.write("a/prod.yaml", "adapter: tools.py\nnode: x\n")
	n.want("deploy a/prod.yaml -c host.yaml", "exit 0…warning: -c only finds the host…warning: prod.yaml: node…!snakepit.yaml")
	n.want("reload --config", "exit 0…!->")

	s.write("bare/tools.py", "import humanize, snakepit\n@snakepit.tool\ndef version() -> str:\n    return humanize.__version__\n")
	s.write("bare/requirements.txt", "humanize==4.9.0\n")
	n.want("deploy bare", "exit 0…requirements: requirements.txt")
	n.want("call version", "exit 0\n4.9.0")
}

func TestDeployNamesKnobsThatStayFromAnEarlierVersionOfItsFile(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	s.write(s.code("a", "")+"/snakepit.yaml", "adapter: tools.py\nqueue_size: 9\nenv: {DRY: x, MODE: a}\n")
	s.write(s.code("b", "")+"/snakepit.yaml", "adapter: tools.py\nenv: {MODE: b}\n")
	s.host("n", "a/snakepit.yaml").want("deploy b", "exit 0…queue_size, env.DRY: the deployed pools keep")
}

func TestSetupOfOneFileSaysThatItReadsLessThanADeploy(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("requirements.txt", "six\n")
	s.has(s.begin(s.command("setup", "tools.py", "--set=python=./none"))(), "requirements.txt isn't read")
}

func TestNodesWhoseWorkersDoNotStartAreNamed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	nodes := s.threeNodes()
	first := nodes[0]
	first.want("deploy "+s.code("a", `assert node == "n1" or not (site / "lost").exists()`), "exit 0")
	first.want("deploy "+s.code("b", "1 / 0"), "exit 1")
	s.write("lost", "")
	for _, n := range nodes[1:] {
		n.stop()
		n.start()
	}
	s.eventually("the status names both nodes", func() bool {
		text := first.run("cluster", "status")
		return strings.Count(text, "pool default has no workers") == 2 && strings.Contains(text, "3 of 3")
	})
	first.want("status", "survives no further loss…n3: pool default has no workers")
	first.want("deploy a", "on node n3 keep no worker")
	audit, err := os.ReadFile(s.dir + "/n1/audit.log")
	s.check(err)
	s.has(string(audit), `"EndRollout","outcome":"done"…"EndRollout","outcome":"failed"`)
}

func TestVersionThatCrashesIsRefusedOrLeavesNoBreakerOpen(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n", "--set=await_deploy=true", "--set=breaker_threshold=1", "--set=breaker_reset=10m")
	n.want("deploy "+s.code("a", ""), "exit 0")
	n.want("deploy "+s.code("b", "import threading; threading.Timer(1, os._exit, [3]).start()"), "exit 1…version 1 stays")
	n.want("deploy "+s.code("c", "@tool\ndef die() -> None: os._exit(1)"), "exit 0")
	n.want("call die", "worker_crashed")
	n.want("status", "breaker of pool default is open")
	n.want("deploy --rollback", "exit 0")
	n.want("call version", "exit 0\na\n")
}
