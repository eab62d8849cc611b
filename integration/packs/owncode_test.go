//go:build integration && linux

package packs_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// probing follows the number in counting.
const probing = `1
import importlib, os, subprocess, sys
@tool
def file_of(module: str) -> str:
    return importlib.import_module(module).__file__
@tool
def shell(script: str) -> str:
    return subprocess.getoutput(script)
@tool
def crash() -> None:
    os._exit(1)
`

func TestPacksOwnModulesComeBeforeThoseOfTheHostsPythonPath(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.smallPack(probing)
	for _, module := range []string{"colorsys", "iniconfig", "extra"} { // of Python, of the pack, and of neither
		p.write("others/"+module+".py", "")
	}
	p.env = append(p.env, "SNAKEPIT_PYTHON="+program.Python(t), "PYTHONPATH=others")
	p.write("files.py", "import colorsys, iniconfig, extra\nprint(*('/others/' in m.__file__ for m in (colorsys, iniconfig, extra)))\n")
	const child = `snakepit call tools.pack shell script="python $PWD/files.py; `
	p.run(child+program.Python(t)+` $PWD/files.py"`, "False False True\nTrue True True\n")
	p.run(child+`" --set env=PYTHONPATH="$PWD/others"`, "True True True\n")
	for _, knob := range []string{"start=exec", "start=fork", "sandbox=true"} {
		p.run("snakepit call tools.pack file_of module=iniconfig --set "+knob, "/site-packages/iniconfig")
	}
}

func TestOnlyTheMachinesProgramsReadAConfigurationOfOpenSSL(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withPython(t)
	p.write("app/tools.py", fmt.Sprintf(counting, probing))
	p.write("broken.cnf", "openssl_conf = a\n[a]\nalg_section = b\n[b]\ndefault_properties = fips=yes\n")
	// OpenSSL has no hash if it reads a configuration after this script's first line.
	p.write("late.py", `import os; os.environ.setdefault("OPENSSL_CONF", os.path.dirname(__file__) + "/broken.cnf")
import _hashlib; print(_hashlib.openssl_sha256().name)`)
	p.write("default.py", `import ctypes; find = ctypes.CDLL("libcrypto.so.3").CONF_get1_default_config_file
find.restype = ctypes.c_char_p; print("is", find().decode())`)
	p.run(`snakepit pack app/tools.py --python "$PYTHON"`)
	const call = `env -u OPENSSL_CONF snakepit call tools.pack shell `
	if _, err := os.Stat(strings.TrimSpace(p.run(`echo "$PYTHON/conda-meta"`))); err == nil {
		p.run(call+`script="python -S $PWD/default.py"`, "is /openssl.cnf")
	}
	p.run(call+`script='echo "${OPENSSL_CONF-unset}"'`, "unset\n")
	p.run(call+`script='echo "${OPENSSL_CONF-unset}"' --set start=fork`, "unset\n")
	p.run(call+`script='echo "is $OPENSSL_CONF"' --set env=OPENSSL_CONF=/dev/null`, "is /dev/null\n")
	p.run(`OPENSSL_CONF=/dev/null snakepit call tools.pack shell script='echo "is $OPENSSL_CONF"'`, "is /dev/null\n")
	p.write("children.sh", `cd "$(dirname "$0")"; own=$(command -v python)
		for start in python "python -I" "env -i $own" "$(readlink -f "$own")"; do $start "$PWD/late.py"; done
		OPENSSL_CONF=broken.cnf python late.py 2>/dev/null || echo "the user's is read"`)
	p.run(call+`script="sh $PWD/children.sh"`, strings.Repeat("sha256\n", 4)+"the user's is read\n")
}

func TestDeletedCopyIsPutBackForTheNextWorker(t *testing.T) {
	t.Parallel()
	cleaners := map[string]string{"all": "rm -r cache", "files": "find cache -type f -delete", "the adapter": "find cache -name 'tools*' -delete"}
	for name, cleaner := range cleaners {
		for _, adapter := range []string{"tools.pack", "tools.py"} {
			t.Run(name+"/"+adapter, func(t *testing.T) {
				t.Parallel()
				p := newPlace(t)
				packed, err := os.ReadFile(p.smallPack(probing))
				p.check(err)
				code := fstest.MapFS{"tools.pack": {Data: packed}, "tools.py": {Data: fmt.Appendf(nil, counting, probing)}}
				h := p.start(embed.Config{FS: code, Adapter: adapter, Workers: 1})
				p.run(cleaner)
				if _, err := snakepit.Call[any](t.Context(), h, "crash", nil); err == nil {
					t.Fatal("the tool crash has returned")
				}
				p.wantVersion(h, 1)
			})
		}
	}
}

func TestRunningWorkerGetsDeletedFilesBack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.start(embed.Config{Adapter: p.smallPack("1"), Workers: 1})
	files, _ := filepath.Glob(p.dir + "/cache/packs/*/app/tools.py")
	p.check(os.Remove(files[0]))
	p.run(`timeout 300 sh -c 'until [ -e "$0" ]; do sleep 0.2; done' ` + files[0])
}

func TestSandboxedWorkerIsReplacedAfterItsCopyWasPutBack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	h := p.start(embed.Config{Adapter: p.smallPack(probing), Workers: 1, Set: []string{"sandbox=true", "worker_per_session=false", "sandbox_read=" + program.Root(t)}})
	files, _ := filepath.Glob(p.dir + "/cache/packs/*/app/tools.py")
	read := "cat " + files[0]
	seesCode := func() bool {
		text, _ := snakepit.Call[string](t.Context(), h, "shell", map[string]any{"script": read})
		return strings.Contains(text, "VERSION")
	}
	if !seesCode() {
		t.Fatal("the worker doesn't see its code")
	}
	p.run("rm -r cache")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	for !seesCode() {
		if !sleep.For(ctx, 200*time.Millisecond) {
			t.Fatal("the pool's worker never sees its code again")
		}
	}
}

func TestPackWarnsOfMistakesInTheAdaptersOwnFile(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.env = append(p.env, "SNAKEPIT_PYTHON="+program.Python(t))
	p.write("app/tools.py", "# /// script\n# dependencies = ['six']\n\ndef broken(:\n")
	p.write("app/template.py", "def {{name}}():\n")
	out := p.run("snakepit pack app/tools.py --no-python", "the script block of tools.py has no end", "tools.py isn't valid in Python 3.", "line 4")
	if strings.Contains(out, "template.py") {
		t.Errorf("a file that isn't the adapter is named:\n%s", out)
	}
}
