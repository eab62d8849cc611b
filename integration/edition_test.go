//go:build integration && linux

package integration_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

const spiedTool = `import functools
import snakepit

def spy(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return f"{args} {kwargs}"
    return wrapper

@snakepit.tool
@spy
def greet(name: str, lang: str = "en") -> str: ...
`

const forgetfulTool = `from pathlib import Path
import snakepit

words = Path("words").read_text().split() if Path("words").exists() else []

@snakepit.tool
def add(ctx: snakepit.Context, word: str) -> None:
    words.append(word)
    (ctx.session.folder / "words").write_text(" ".join(words))

@snakepit.tool
def show(ctx: snakepit.Context) -> str:
    return (ctx.session.folder / "words").read_text()
`

func TestStatedEditionIsAcceptedOnlyIfItIsTheSecond(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.write(t, "silent.py", spiedTool)
	p.write(t, "stating.py", spiedTool+"snakepit.edition(2)\n")
	p.write(t, "first.py", spiedTool+"snakepit.edition(1)\n")
	p.write(t, "keyed.py", strings.Replace(spiedTool, "{args} ", "", 1))
	p.write(t, "torn.py", strings.Replace(spiedTool, "{args} {kwargs}", "{args[0]} {kwargs.get('name')}", 1))
	run := func(command string) outcome {
		return p.run(t, append(strings.Fields(command), "--set", "python="+program.Python(t))...)
	}
	const byPlace, step = `('ann',) {}`, "no edition 1: run `snakepit doctor` of version 1.1"
	for command, want := range map[string]string{
		"call silent.py greet name=ann":                   byPlace,
		"call silent.py greet name=ann --set edition=2":   byPlace,
		"call stating.py greet name=ann --set start=fork": byPlace,
		"call silent.py greet name=ann --set edition=1":   step,
		"call first.py greet name=ann":                    step,
		"call keyed.py greet name=ann":                    `{'name': 'ann'}`,
		"call torn.py greet name=ann":                     "write @tool(by_name=True)",
	} {
		if o := run(command); !strings.Contains(o.stdout+o.stderr, want) {
			t.Errorf("%s: want %q, got %+v", command, want, o)
		}
	}
}

func TestFileThatTheImportHasLookedForIsNotReplacedUnread(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, start := range []string{"exec", "fork"} {
		t.Run(start, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			p.write(t, "words.py", forgetfulTool)
			data := "--data-dir=" + filepath.Join(p.dir, "data")
			p.serve(t, filepath.Join(p.dir, "words.py"), data, "--set", "worker_per_session=true", "--set", "start="+start)
			p.must(t, "call", data, "add", "word=first", "--session", "ann")
			p.must(t, "sessions", "copy", data, "ann", "bob")
			if o := p.run(t, "call", data, "add", "word=second", "--session", "bob"); !strings.Contains(o.stderr, "'words' unread") {
				t.Errorf("the call that replaces the file: %+v", o)
			}
			if got := p.must(t, "call", data, "show", "--session", "bob"); strings.TrimSpace(got) != "first" {
				t.Errorf("the file has %q", got)
			}
		})
	}
}
