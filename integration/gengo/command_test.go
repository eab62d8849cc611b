//go:build integration && unix

package gengo_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

const adapter = `from dataclasses import dataclass
from snakepit import tool

print("loading")

@dataclass
class Entity:
    entity_group: str

@tool
def find(text: str) -> list[Entity]: ...
`

// run runs a command in dir. Its error has what the command printed.
func run(t *testing.T, dir string, words ...string) (string, error) {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), "SNAKEPIT_PYTHON="+program.Python(t))
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w: %s%s", err, out, &stderr)
	}
	return string(out), nil
}

func TestGenGoWritesOneClientFromAnySourceAndSeesARenamedField(t *testing.T) {
	slow.Test(t)
	dir := t.TempDir()
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
	succeed := func(dir string, words ...string) string {
		out, err := run(t, dir, words...)
		must(t, err)
		return out
	}
	succeed(program.Root(t), "go", "build", "-o", dir, "./cmd/snakepit")
	write("tools.py", adapter)
	write("two.yaml", "pools:\n  a: {adapter: tools.py, pool_size: 1}\n  b: {adapter: tools.py, max_size: 1, min_size: 0}\n")
	write("ner.go", "package ner\n\n//go:generate ./snakepit gen go tools.py --out tools.gen.go\n")
	succeed(dir, "go", "generate", "ner.go")
	before := start(t, filepath.Join(dir, "tools.py"))
	for _, source := range []string{"two.yaml", "--host=" + before.Socket()} {
		succeed(dir, "./snakepit", "gen", "go", source, "--out", "tools.gen.go", "--check")
	}
	_, err := run(t, dir, "./snakepit", "gen", "go", "tools.py", "--out", "ner.go")
	fails(t, err, "wasn't written by snakepit gen go")
	printed := succeed(dir, "./snakepit", "gen", "go", "tools.py", "--package", "ner")

	write("tools.py", strings.ReplaceAll(adapter, "entity_group", "label"))
	_, err = run(t, dir, "./snakepit", "gen", "go", "tools.py", "--out", "tools.gen.go", "--check")
	fails(t, err, "EntityGroup")
	kept, err := os.ReadFile(filepath.Join(dir, "tools.gen.go"))
	must(t, err)
	equal(t, string(kept), printed)
	generated, err := before.Tools(t.Context())
	must(t, err)
	after := start(t, filepath.Join(dir, "tools.py"))
	fails(t, snakepit.CheckTools(t.Context(), after, generated), "result[].entity_group: the client expects it")
}

func TestGeneratedClientPassesVet(t *testing.T) {
	slow.Test(t)
	_, err := run(t, ".", "go", "vet", "./testdata/hints")
	must(t, err)
}
