//go:build integration

package integration_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestProgramOfGettingStartedRunsAsItStands(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p, text := newPlace(t), page(t, "docs/getting-started.md")
	p.write(t, "shop.py", program.Block(t, text, "python", "# shop.py"))
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, p.compile(t, program.Block(t, text, "go", "package main")))
	cmd.Dir, cmd.Env = p.dir, append(p.env, "VIRTUAL_ENV="+p.venv(t))
	const want = "7.5\ncup 1\ncup 2\n"
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != want {
		t.Errorf("it printed %q, %v; want %q", out, err, want)
	}
}

// venv makes the folder .venv, whose interpreter has the SDK. A link to the interpreter
// would lose its environment, a script keeps it.
func (p *place) venv(t *testing.T) string {
	t.Helper()
	folder := filepath.Join(p.dir, ".venv")
	if err := os.MkdirAll(filepath.Join(folder, "bin"), 0o700); err != nil {
		t.Fatal(err)
	}
	p.write(t, ".venv/bin/python", "#!/bin/sh\nexec "+program.Python(t)+` "$@"`+"\n")
	if err := os.Chmod(filepath.Join(folder, "bin", "python"), 0o700); err != nil {
		t.Fatal(err)
	}
	return folder
}

func page(t *testing.T, name string) string {
	t.Helper()
	return program.Page(t, name)
}

func (p *place) write(t *testing.T, name, content string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(p.dir, filepath.FromSlash(name)), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// compile builds a program that imports this module and returns its path.
func (p *place) compile(t *testing.T, source string) string {
	t.Helper()
	p.write(t, "main.go", source)
	compiled := filepath.Join(p.dir, "program")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", compiled, filepath.Join(p.dir, "main.go"))
	build.Dir = program.Root(t)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return compiled
}
