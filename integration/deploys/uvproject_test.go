//go:build integration && linux

package deploys_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/slow"
)

const shopTools = `import importlib.metadata, lib, shop
from snakepit import tool
@tool
def version() -> str:
    return f"{shop.WORD} {lib.WORD} {importlib.metadata.version('six')}"
`

// shell runs a script that has uv.
func (s *site) shell(script string) {
	s.Helper()
	cmd := exec.CommandContext(s.Context(), "/bin/sh", "-ec", script)
	cmd.Dir, cmd.Env = s.dir, append(s.env, "UV_PYTHON="+program.Python(s.T))
	s.has(s.begin(cmd)(), "exit 0")
}

func TestDeploysOfAUVProjectShareAnEnvironmentUntilItsLockChanges(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	s.env = append(s.env, "PATH="+os.Getenv("PATH")+":"+filepath.Join(s.dir, "bin"), "UV_PYTHON_DOWNLOADS=never")
	s.shell(`mkdir bin; ln -s ` + program.Root(t) + `/.bin/clients/venv/bin/uv bin
		uv init --package --vcs none --no-pin-python shop; cd shop; uv init --lib --no-pin-python lib; uv add --no-sync lib six==1.16.0`)
	s.write("shop/snakepit.yaml", "adapter: shop.tools\n")
	s.write("shop/src/shop/tools.py", shopTools)
	n := s.host("n", "--set=await_deploy=true") // Its own Python has the SDK.
	deploy := func(word, six string, environments int) {
		t.Helper()
		for _, file := range []string{"shop/src/shop/__init__.py", "shop/lib/src/lib/__init__.py"} {
			s.write(file, fmt.Sprintf("WORD = %q\n", word))
		}
		n.want("deploy shop", "exit 0…!warning")
		n.want("call version", fmt.Sprintf("exit 0\n%s %[1]s %s\n", word, six))
		if got := s.glob("n/*/environments/env-*"); len(got) != environments {
			t.Fatalf("after the deploy of %s the environments are %q", word, got)
		}
	}
	deploy("first", "1.16.0", 1)
	builder := s.glob("n/*/*/*/code")
	if len(builder) != 1 {
		t.Fatalf("the bundles are %q", builder)
	}
	deploy("second", "1.16.0", 1)
	n.want("deploy --rollback", "exit 0")
	n.want("call version", "exit 0\nfirst first 1.16.0\n")

	for i := 0; len(s.glob(builder[0][len(s.dir):])) > 0; i++ { // until the node has removed the bundle of the build
		if i > 20 {
			t.Fatalf("%s stays", builder[0])
		}
		deploy(fmt.Sprint("later", i), "1.16.0", 1)
	}
	deploy("last", "1.16.0", 1)

	s.shell("cd shop; uv add --no-sync six==1.17.0")
	deploy("locked", "1.17.0", 2)
	n.want("deploy --rollback", "exit 0")
	n.stop()
	n.start()
	n.wantSoon("call version", "exit 0\nlast last 1.16.0\n")

	s.code("shop/lib", "")
	n.want("deploy shop/lib", "exit 0…warning: the folder is a part of the uv project "+filepath.Join(s.dir, "shop"))
}

func TestDeployedUVProjectKeepsTheNodesInterpreterAndAStoredBundleItsEnvironment(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	s.env = append(s.env, "PATH="+os.Getenv("PATH")+":"+filepath.Join(s.dir, "bin"), "UV_PYTHON_DOWNLOADS=never")
	s.shell(`mkdir bin; ln -s ` + program.Root(t) + `/.bin/clients/venv/bin/uv bin; uv init --bare shop; cd shop; uv lock`)
	s.write("shop/snakepit.yaml", "adapter: tools.py\n")
	s.write("shop/tools.py", "import sys, snakepit\n@snakepit.tool\ndef python() -> str:\n    return f'{sys.prefix} of {sys.base_prefix}.'\n")
	base, err := exec.CommandContext(t.Context(), program.Python(t), "-c", "import sys; print(sys.base_prefix, end='.')").Output()
	if err != nil {
		t.Fatal(err)
	}
	n := s.host("n", "--set=await_deploy=true")
	n.want("deploy shop", "exit 0")
	n.want("call python", "exit 0…/environments/env-… of "+string(base))
	n.stop()
	for _, file := range s.glob("n/*/*/*/code/" + bundle.FollowsUVFile) {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	n.start()
	n.wantSoon("call python", "exit 0\n"+filepath.Dir(filepath.Dir(program.Python(t)))+" of ")
}
