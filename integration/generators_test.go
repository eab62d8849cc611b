//go:build integration && linux

package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// generators returns the folder that `make generators` has filled.
func generators(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(program.Root(t), ".bin", "generators")
	if _, err := os.Stat(dir + "/.ready"); err != nil {
		t.Skip("`make generators` installs them")
	}
	return dir
}

func TestGeneratedClientsCallEveryToolAndSchemathesisAgrees(t *testing.T) {
	slow.System(t)
	installed, d := generators(t), newOffice(t)
	token := d.token(t, "shop", "--tool", "[^l]*")
	f, bearer := d.foreign(t, "TOKEN="+token, "NO_PROXY=*"), "Authorization: Bearer "+token
	f.dir = filepath.Join(f.dir, "generators")
	defer func() { f.dir = filepath.Dir(f.dir) }()
	if err := os.CopyFS(f.dir, os.DirFS("generators")); err != nil {
		t.Fatal(err)
	}
	run := func(program, args string, more ...string) string {
		return f.exec(t, program, append(strings.Fields(args), more...)...)
	}
	run("curl", "-fsS -H", bearer, "-O", d.URL+"/openapi.json")
	run("python", "-m openapi_spec_validator openapi.json")

	run("python", "-m openapi_python_client generate --path openapi.json --meta none --output-path office_client")
	run("python", "use_office.py", d.URL)

	run(installed+"/node_modules/.bin/openapi-ts", "-i ./openapi.json -o office_ts")
	run(installed+"/node_modules/.bin/tsc", "--strict --skipLibCheck --target es2022 --module commonjs --outDir built --typeRoots none use_office.ts")
	run("node", "built/use_office.js", d.URL)

	t.Log(run(installed+"/venv/bin/st", "run openapi.json -n 25 --seed 1 --phases examples,coverage,fuzzing -H", bearer, "--url", d.URL))
}
