//go:build integration && linux

package containers_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// shopScript makes a uv project and a Go module beside the clone. Its lock has an old version of six.
const shopScript = `uv init --python '>=3.11' --vcs=none
uv add --no-sync --editable ../snakepit/python
uv add --no-sync --dev iniconfig
uv add --no-sync 'six>=1' --upgrade-package six==1.16.0
go mod init shop
go mod edit -replace github.com/snakepit-go/snakepit=../snakepit
go mod tidy`

// shopTools has the tool that the manual's program calls. It fails unless the pack has what uv.lock names for a server.
const shopTools = `from importlib.util import find_spec

import six

from snakepit import tool


@tool
def mean(numbers: list[float]) -> float:
    assert six.__version__ == "1.16.0", six.__version__
    assert find_spec("iniconfig") is None
    return sum(numbers) / len(numbers)
`

func TestDockerfileOfShippingWorksAsWritten(t *testing.T) {
	slow.System(t)
	useTools(t)
	e := rig{t}.newEngine()
	bases := e.newBases()
	bases.addGo("golang:1.26-trixie")
	bases.addMicromamba("mambaorg/micromamba:2")
	bases.addDebian("debian:trixie-slim")
	page := e.read(program.Root(t), "docs", "shipping.md")
	shop := e.newShop(page)

	// The manual's commands run with a docker that prints its arguments, and podman gets those.
	commands := strings.ReplaceAll(program.Block(t, page, "sh", "echo .venv"), "amd64", runtime.GOARCH)
	args := e.run("env", "-C", shop, "sh", "-ec", `docker() { shift; echo "$@"; }; `+commands)
	bases.build(shop, strings.Fields(args)...)
	e.contains(e.podmanRun("--rm", "--network=none", "shop"), "1.5 <nil>")
	e.podmanRun("--rm", "--network=none", "--entrypoint=mkdir", "shop", "state") // as a relative DataDir does
}

// newShop makes a developer's project beside a copy of the repository, and returns its folder.
func (r rig) newShop(page string) string {
	dir, root := r.TempDir(), program.Root(r)
	for _, name := range program.Files(r) {
		r.write(dir, "snakepit/"+name, r.read(root, name))
	}
	shop := filepath.Join(dir, "shop")
	r.write(shop, "Dockerfile", program.Block(r.T, page, "dockerfile", "FROM golang"))
	r.write(shop, "main.go", program.Blocks(page, "go")[0])
	r.write(shop, "tools.py", shopTools)
	path := filepath.Join(root, ".bin", "clients", "venv", "bin") + ":" + os.Getenv("PATH") // has uv
	r.run("env", "-C", shop, "PATH="+path, "sh", "-ec", shopScript)
	r.write(shop, ".venv/pyvenv.cfg", "home = /opt/homebrew/bin\n")
	r.write(shop, ".venv/bin/python", "a program for macOS")
	return shop
}
