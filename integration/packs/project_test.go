//go:build integration && linux

package packs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

const aboutItself = `from importlib import metadata
from snakepit import tool
@tool
def about() -> str:
    (plugin,) = metadata.entry_points(group="shop.plugins")
    return f"{metadata.version('my-shop')} {plugin.load()} {metadata.entry_points(name='greet').names}"
@tool
def version(name: str) -> str:
    return metadata.version(name)
`

const entryPoints = `scripts = {greet = "shop:greet"}
entry-points."shop.plugins" = {word = "shop:WORD"}
`

// withUV is newPlace whose scripts have uv.
func withUV(t *testing.T) *place {
	t.Helper()
	p := newPlace(t)
	p.run(`mkdir bin; ln -s "$ROOT/.bin/clients/venv/bin/uv" bin; bin/uv --version`)
	p.env = append(p.env, "PATH="+p.dir+"/bin:"+filepath.Dir(binary)+":/usr/bin:/bin", "VIRTUAL_ENV=", "UV_PYTHON_DOWNLOADS=never",
		"PYTHON="+program.Python(t))
	return p
}

func TestPackedProjectKnowsItsVersionAndEntryPoints(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, version := range map[string]string{
		"stated": "version = '1.4.2'\n" + entryPoints,
		"dynamic": "dynamic = ['version']\n" + entryPoints + "[tool.setuptools.dynamic]\nversion = {attr = 'shop.VERSION'}\n" +
			"[build-system]\nrequires = ['setuptools']\nbuild-backend = 'setuptools.build_meta'\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := withUV(t)
			if name == "dynamic" {
				p.run("rm bin/uv") // so pip installs
			}
			p.write("app/pyproject.toml", "[project]\nname = 'My_Shop'\n"+version)
			p.write("app/src/shop/__init__.py", "VERSION = '1.4.2'\nWORD = 'tea'\ndef greet(): print('hello')\n")
			p.write("app/tools.py", aboutItself)
			said := p.run(`snakepit pack app/tools.py --no-python --python "$PYTHON" --out shop.pack`)
			if compiled, compressed := strings.Count(said, "modules compiled"), strings.Count(said, "MiB compressed"); compiled != 1 || compressed != 1 {
				t.Errorf("a step has several lines, or none:\n%s", said)
			}
			p.run(`test "$(ls app/src)" = shop; rm -r app; snakepit call shop.pack about --set python="$PYTHON"`, "1.4.2 tea {'greet'}\n")
		})
	}
}

func TestUVProjectRunsWhateverUVSyncHasRemoved(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withUV(t)
	p.run(`uv init --python "$PYTHON" shop; cd shop; uv add --python "$PYTHON" six==1.16.0; snakepit install-sdk; uv sync`)
	p.write("shop/src/tools.py", aboutItself)
	const call = "cd shop; snakepit call src/tools.py version name=six"
	p.run(call, "\n1.16.0\n")
	p.run(`cd /; snakepit call "$OLDPWD/shop/src/tools.py" version name=six`, "1.16.0\n")
	p.run("cd shop; snakepit doctor src/tools.py", "has the versions of "+p.dir+"/shop/uv.lock", "is imported and set up")
	p.run("(cd shop; uv add --no-sync six==1.17.0); "+call, "\n1.17.0\n")
	// A fresh clone, on a machine where only uv knows a Python.
	p.run(`cd shop; rm -r .venv; realpath "$PYTHON" > .python-version; program=$(command -v snakepit)
		PATH=$OLDPWD/bin "$program" call src/tools.py version name=six; rm .python-version`, "1.17.0\n")
	p.run(`cd shop; snakepit pack src/tools.py --no-python --python "$PYTHON" --out ../tools.pack
		snakepit call ../tools.pack version name=six --set python="$PYTHON"`, "\n1.17.0\n")
	p.write("shop/src/snakepit.yaml", "adapter: tools.py\n")
	p.run(`cd shop; ! snakepit pack src/snakepit.yaml --no-python --python "$PYTHON" --out ../tools.pack`, "and its uv project is")
}

func TestUVProjectHasOneEnvironmentUnlessItsPythonHasTheSDK(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withUV(t)
	p.run(`export UV_PYTHON=$PYTHON; uv init --no-package shop; cd shop; uv add --no-sync six==1.16.0; rm -rf .venv .python-version`)
	p.write("shop/tools.py", aboutItself)
	p.write("shop/other.yaml", "adapter: tools.py\n")
	if said := p.run("cd shop; snakepit setup tools.py; test ! -e .venv", "built"); strings.Contains(said, "warning") {
		t.Error(said)
	}
	const call = "snakepit call tools.py version name=six"
	for _, command := range []string{"snakepit setup", "snakepit setup other.yaml", "snakepit doctor other.yaml", call} {
		if said := p.run("cd shop; " + command); strings.Contains(said, "building") {
			t.Errorf("%s has another environment:\n%s", command, said)
		}
	}
	p.run(`cd shop; uv sync --python "$PYTHON"; snakepit install-sdk; uv pip install six==1.17.0; `+call, "\n1.17.0\n")
	p.run("cd shop; snakepit setup tools.py; "+call+" --set project=.", "\n1.16.0\n")
	p.run("cd shop; uv pip uninstall snakepit-sdk; "+call+" --set python=.venv", "1.16.0\n")
}

func TestUVProjectAboveAnAdapterInAFileSystemCounts(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withUV(t)
	p.run(`export UV_PYTHON=$PYTHON; uv init --bare --no-workspace code/shop; cd code/shop; uv add --no-sync six==1.15.0; rm -rf .venv`)
	p.write("code/shop/src/tools.py", "import six\n"+fmt.Sprintf(counting, "int(six.__version__.split('.')[1])"))
	p.wantVersion(p.start(embed.Config{FS: os.DirFS(p.dir + "/code"), Adapter: "shop/src/tools.py", Workers: 1}), 15)
}

func TestGettingStartedWithUVSurvivesASyncAndAPack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withUV(t)
	page := p.run(`ln -s "$ROOT" snakepit; cat snakepit/docs/getting-started.md`)
	_, afterGo, _ := strings.Cut(program.Blocks(page, "sh")[1], "GOPATH)/bin\n")
	p.run(`PATH=$PATH:$(dirname "$PYTHON")` + "\n" + afterGo)
	p.write("shop/shop.py", program.Block(t, page, "python", "# shop.py"))
	const call = "snakepit call shop.py brew cups=1 --stream"
	p.run("cd shop; uv sync; "+call, "cup 1")
	p.write("shop/about.py", aboutItself)
	p.run("cd shop; uv add --no-sync humanize==4.9.0; snakepit call about.py version name=humanize", "\n4.9.0\n")
	p.run(`cd shop; uv add --dev --editable ../snakepit/python; uv pip freeze > ../before
		UV_NO_DEV=1 snakepit pack shop.py --no-python --out ../shop.pack; uv pip freeze | cmp - ../before; `+call, "cup 1")
}

func TestPackHasACopyOfAnotherMemberWhileHostsKeepItEditable(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withUV(t)
	p.run(`export UV_PYTHON=$PYTHON; uv init --bare .; uv init --lib lib; uv init --no-package app; cd app; uv add --no-sync lib`)
	p.write("app/tools.py", "import lib, snakepit\n@snakepit.tool\ndef about() -> str:\n    return f'{lib.WORD} {lib.__file__}'\n")
	const pack = `snakepit pack app/tools.py --no-python --python "$PYTHON" --out app.pack`
	p.run("! "+pack, "UV_NO_EDITABLE=1")
	for _, word := range []string{"tea", "coffee"} {
		p.write("lib/src/lib/__init__.py", "WORD = '"+word+"'\n")
		p.run("UV_NO_EDITABLE=1 "+pack+`; snakepit call app.pack about --set python="$PYTHON"`, word+" /", "/site-packages/lib/")
	}
	p.run(`cd app; snakepit call tools.py about --set project=. --set python="$PYTHON"`, "coffee /", "/lib/src/lib/")
}

func TestMemberOfAWorkspaceRunsAlthoughSeveralMembersListTheSDK(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withUV(t)
	p.run(`export UV_PYTHON=$PYTHON; uv init --bare .; uv init --lib lib; uv init --no-package app
		for member in lib app; do (cd $member; uv add --no-sync --editable "$ROOT/python"); done; cd app; uv add --no-sync lib`)
	p.write("app/tools.py", aboutItself)
	p.run(`cd app; PATH=$PATH:$(dirname "$(realpath "$PYTHON")") snakepit call tools.py version name=lib`, "\n0.1.0\n")
}
