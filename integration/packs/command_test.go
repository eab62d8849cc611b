//go:build integration && linux

package packs_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

const copyAdapter = `mkdir -p app; cp "$ROOT/integration/packs/testdata/tools.py" app; `

func TestPageOnShippingWorksAsWritten(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withPython(t)
	page := p.run(`cat "$ROOT/docs/shipping.md"`)
	p.write("app/tools.py", program.Blocks(page, "python")[0])
	p.run(program.Script(program.Blocks(page, "console")[0]), "libstdc++.so.6", "LARGEST PARTS", "\nunpacking ", "\n1.5\n")
	p.run("snakepit pack show tools.pack", "format 1", "numpy", "BSD-3-Clause", "Python-2.0")
	packed := program.Blocks(page, "go")[0]
	loose := strings.NewReplacer("embed tools.pack", "embed all:app", "tools.pack", "app/tools.py").Replace(packed)
	for source, variables := range map[string]string{packed: "-i", loose: "VIRTUAL_ENV= PATH=$PYTHON/bin"} {
		p.write("main.go", source)
		p.buildGo()
		p.run(`cd /; env `+variables+` XDG_CACHE_HOME="$OLDPWD/cache" "$OLDPWD/product"`, "1.5 <nil>")
	}
	p.write("main.go", loose)
	p.run("rm app/*.lock")
	p.buildGo()
	p.run(`XDG_CACHE_HOME="$PWD/cache" ./product`, "Config.FS has no app/tools.py.snakepit.lock", "1.5 <nil>")
}

func TestPackIsTheSameFromAnotherFolderAndCache(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withPython(t)
	p.write("app/.env", "KEY=1\n")
	p.write("app/server.pem", "-----BEGIN PRIVATE KEY-----\n"+strings.Repeat("A", 64)+"\n")
	p.write("app/main.go", "package main\n")
	p.write("app/requirements-dev.txt", "--index-url https://me:s3cret@example.com/simple\n")
	p.run(copyAdapter+`snakepit pack app/tools.py --python "$PYTHON" --out app/first.pack`, "left out: .env, server.pem, main.go", "requirements-dev.txt")
	p.run(`umask 077; mkdir "else where"; cp -r app/. "$(command -v snakepit)" "else where"; cd "else where"
		GOMAXPROCS=1 SNAKEPIT_ENVIRONMENT_DIR="$OLDPWD/other cache" snakepit pack tools.py --python "$PYTHON"; cmp first.pack tools.pack`)
	p.run("snakepit call app/first.pack beside --session s", "\n__pycache__ requirements-dev.txt tools.py tools.py.snakepit.lock\n")
	// The two files are written where the pack runs, and aren't in it.
	p.run(`! grep -rlE "s3cret|$PWD" cache/packs --exclude pyvenv.cfg --exclude '_snakepit_pack.*.pyc'`)
	p.run("snakepit call app/first.pack data --set sandbox=true", "creme CEST 42")
	p.run("snakepit call app/first.pack beside --session s --set sandbox=true --set sandbox_read=.", "requirements-dev.txt")
}

func TestProjectIsPackedForAMachineWithItsOwnPython(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.env = append(p.env, "SNAKEPIT_PYTHON="+program.Python(t))
	p.write("app/pyproject.toml", "[project]\nname = 'shop'\nversion = '1'\ndependencies = ['text-unidecode']\n")
	p.write("app/snakepit.yaml", "adapter: shop.tools\nproject: .\n")
	p.write("app/src/shop/__init__.py", "")
	p.run(copyAdapter+"mv app/tools.py app/src/shop; snakepit pack app/snakepit.yaml --no-python --out shop.pack", "the machine must have 3.")
	p.run("rm -r app cache; snakepit call shop.pack processes method=spawn", "\n14\n")
	p.run("! snakepit call shop.pack data --set python=/bin/true", "needs Python 3.", "/bin/true is no such Python")
}

func TestMistypedPackIsNamed(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.run("! snakepit call dist/tools.pack add", "dist/tools.pack: no such file")
	p.run("! snakepit call tools.pack add --set python="+program.Python(t), "there is no file")
	p.run("! snakepit pack tools.py --out tools.zip", "must end in .pack")
}

func TestSystemsPythonIsRefusedWithTheCure(t *testing.T) {
	slow.System(t)
	t.Parallel()
	newPlace(t).run(copyAdapter+"! snakepit pack app/tools.py --python /usr/bin/python3", "can't be moved", "libssl", "uv python install", "--no-python")
}
