//go:build integration && linux

package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestExampleAdaptersPassTheirTests(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.useOurEnvironment(t)
	if out := p.shell(t, "cp "+quote(program.Root(t))+"/examples/adapters/*.py . && pytest -q && echo green"); !strings.HasSuffix(out, "green\n") {
		t.Error(out)
	}
}

func TestTypeCheckersAcceptUsersCodeInStrictMode(t *testing.T) {
	slow.System(t)
	t.Parallel()
	p := newPlace(t)
	p.useOurEnvironment(t)
	p.foreign(t)
	p.must(t, "gen", "adapter", "my-words")
	p.write(t, "my-words/pyrightconfig.json", `{"typeCheckingMode": "strict"}`)
	out := p.shell(t, "cd my-words && mypy --strict . && cp "+quote(program.Root(t))+"/python/tests/types/check_public.py . && ../node_modules/.bin/pyright && echo green")
	if !strings.HasSuffix(out, "green\n") {
		t.Error(out)
	}
	p.wantFailure(t, "is there already", "gen", "adapter", "my-words")
}

func TestDevReloadsOnSaveAndTellsWhatHappens(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.useOurEnvironment(t)
	save := func(result string) {
		p.write(t, "tools.py", "from snakepit import tool\n@tool\ndef answer() -> float:\n    return "+result+"\n")
	}
	shows := func(text string) {
		t.Helper()
		eventuallyWithin(t, commandTimeout, "dev prints "+text, func() bool {
			printed, _ := os.ReadFile(p.dir + "/dev.log")
			return strings.Contains(string(printed), text)
		})
	}
	save("1 / 0")
	log, err := os.OpenFile(p.dir+"/dev.log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if err := os.WriteFile(p.dir+"/browser", []byte("#!/bin/sh\ncat \"$1\" >> dev.log\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	dev := p.command(t.Context(), "dev", "tools.py")
	dev.Env, dev.Stderr = append(dev.Env, "BROWSER="+p.dir+"/browser"), log
	if err := dev.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = dev.Process.Signal(syscall.SIGTERM), dev.Wait() }()
	shows("url=http://")

	p.wantFailure(t, "ZeroDivisionError", "call", "answer")
	shows("return 1 / 0")
	save("42")
	shows("✓ reload of pool default")
	save("4 2")
	shows("SyntaxError")
	if got := p.must(t, "call", "answer"); got != "42.0\n" {
		t.Errorf("the last code that started answers %q", got)
	}
	shows("✓ tool answer")
}

func TestCallWritesFilesAndReplacesOnlyNamedOnes(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write(t, "tools.py", "from snakepit import File, tool\n@tool\ndef make(names: list[str]) -> list[File]: return [File(n, n.encode()) for n in names]\n")
	p.serve(t, "tools.py", "--workers", "1")
	for _, tt := range [][]string{
		{"a.txt\na-2.txt\n", `names=["a.txt", "a.txt"]`},
		{"bashrc\npasswd\ntools-2.py\n", `names=[".bashrc", "../../etc/passwd", "tools.py"]`},
		{"out/b\nout/c\n", `names=["b", "c"]`, "--save", "out"},
		{"a.txt\n", `names=["new"]`, "--save", "a.txt"},
	} {
		if got := p.must(t, append([]string{"call", "make"}, tt[1:]...)...); got != tt[0] {
			t.Errorf("%s: it wrote %q, want %q", tt[1:], got, tt[0])
		}
	}
	if got, err := os.ReadFile(filepath.Join(p.dir, "a.txt")); string(got) != "new" {
		t.Errorf("a.txt has %q, %v", got, err)
	}
}

func TestPreloadRunsOnceForForkedWorkers(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write(t, "tools.py", `from snakepit import preload, resource, tool
def note(text):
    with open("notes", "a") as notes: notes.write(text)
@preload
def model() -> None: note("p")
@resource
def connection() -> None: note("r")
@tool
def f() -> None: ...
`)
	p.serve(t, "tools.py", "--workers", "3", "--set", "start=fork")
	if got, err := os.ReadFile(p.dir + "/notes"); string(got) != "prrr" {
		t.Errorf("got %q, %v; want one preload, and a resource in each worker", got, err)
	}
}

func TestOriginalsAdapterGetsAnyNameAndPicklesOnlyIfAllowed(t *testing.T) {
	t.Parallel()
	for _, allowed := range []bool{false, true} {
		p := newPlace(t)
		if allowed {
			p.env = append(p.env, "SNAKEPIT_ALLOW_PICKLE=true")
		}
		p.write(t, "old.py", `from snakepit_bridge.base_adapter import BaseAdapter
class Old(BaseAdapter):
    def execute_tool(self, tool_name, arguments, context):
        return f"{tool_name} {arguments['data']!r}"
`)
		sp, args := observe(t, p.serve(t, "old.py", "--workers", "1", "--set", "http_listen=0", "-o", "json")), map[string]any{"data": []byte("K\a.")}
		var got string
		if err := sp.Call(t.Context(), "unlisted", args, &got); err != nil || got != `unlisted b'K\x07.'` {
			t.Errorf("got %q, %v", got, err)
		}
		err := sp.Call(t.Context(), "unlisted", args, &got, snakepit.Metadata(map[string]string{"binary_format:data": "pickle"}))
		if allowed && (err != nil || got != "unlisted 7") || !allowed && (err == nil || errdefs.Of(err).Reason != errdefs.InvalidArguments) {
			t.Errorf("a pickle, allowed %v: got %q, %v", allowed, got, err)
		}
	}
}
