//go:build integration

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// folder writes files and returns where they are.
func folder(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func repository(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// changed is a copy of files with one text replaced in all of their names and contents.
func changed(files map[string]string, was, is string) map[string]string {
	later := map[string]string{}
	for name, content := range files {
		later[strings.ReplaceAll(name, was, is)] = strings.ReplaceAll(content, was, is)
	}
	return later
}

func TestPlantedFaultsInGoAreFound(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	files := map[string]string{
		"go.mod": "module pit\n\ngo 1.26\n",
		"pit.go": "package pit\ntype Snake struct{ Length int }\ntype Keeper interface{ Feed() }\nfunc New(name string) {}\n",
	}
	recorded := filepath.Join(t.TempDir(), "pit.export")
	if err := recordAPI(t.Context(), repository(t), folder(t, files), "pit", recorded); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct{ old, new, want string }{
		"one more field":               {"Length int", "Length, Age int", ""},
		"a field that's gone":          {"Length", "Size", "go pit Snake.Length"},
		"a function's parameter":       {"name string", "name []byte", "go pit New"},
		"one more method to implement": {"Feed()", "Feed(); Clean()", "go pit Keeper.Clean"},
	} {
		faults, err := brokenAPI(t.Context(), repository(t), folder(t, changed(files, tt.old, tt.new)), "pit", recorded)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if tt.want == "" && len(faults) > 0 || tt.want != "" && (len(faults) != 1 || faults[0].name != tt.want) {
			t.Errorf("%s: found %q, want %q", name, faults, tt.want)
		}
	}
}

func TestPlantedFaultsInPythonAreFound(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	files := map[string]string{
		"python/pyproject.toml":           "[project.scripts]\nzoo-keeper = 'a:b'\n[project.entry-points.pytest11]\nfixtures = 'a'\n",
		"python/src/snakepit/__init__.py": "from snakepit._pit import Snake, feed\n__all__ = ['Snake', 'feed']\n",
		"python/src/snakepit/_pit.py": "class Snake:\n    def hiss(self, times: int) -> None: ...\n    def _shed(self) -> None: ...\n" +
			"def feed(snake: Snake, prey: str = 'mouse') -> None: ...\ndef clean(deep: bool) -> None: ...\n",
		"python/src/snakepit/testing.py":         "def pretend() -> None: ...\ndef unlisted() -> None: ...\n",
		"python/src/snakepit_bridge/__init__.py": "def cross() -> None: ...\n",
	}
	const shown = "snakepit.Snake.hiss(times, loud), feed(prey), testing.pretend, snakepit_bridge.cross, zoo-keeper, fixtures"
	earlier := baseline{tree: folder(t, files), manual: manual{"README.md": shown}}
	for name, tt := range map[string]struct{ old, new, want string }{
		"nothing":                    {"Snake", "Snake", ""},
		"a name":                     {"feed", "fed", "python snakepit.feed"},
		"a method":                   {"hiss", "rattle", "python snakepit._pit.Snake.hiss"},
		"a parameter":                {"times", "count", "python snakepit._pit.Snake.hiss(times)"},
		"a parameter's default":      {"'mouse'", "'rat'", "python snakepit._pit.feed(prey)"},
		"one more that's required":   {"times: int", "times: int, loud: bool", "python snakepit._pit.Snake.hiss(loud)"},
		"one more that isn't":        {"times: int", "times: int, loud: bool = False", ""},
		"a private method":           {"_shed", "_sheds", ""},
		"a private module's own":     {"clean(deep", "tidy(deep", ""},
		"one more name":              {"'feed'", "'feed', 'clean'", ""},
		"a public name's own module": {"_pit", "_snakes", ""},
		"a public module":            {"testing", "trying", "python snakepit.testing"},
		"a public module's name":     {"pretend", "act", "python snakepit.testing.pretend"},
		"another package":            {"snakepit_bridge", "snakepit_ford", "python snakepit_bridge"},
		"another package's name":     {"cross", "wade", "python snakepit_bridge.cross"},
		"a name outside the manual":  {"unlisted", "other", ""},
		"a script":                   {"zoo-keeper", "keeper", "python script zoo-keeper"},
		"an entry point":             {"fixtures", "helpers", "python entry point pytest11 fixtures"},
	} {
		faults, err := comparePython(t.Context(), repository(t), folder(t, changed(files, tt.old, tt.new)), earlier)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if tt.want == "" && len(faults) > 0 || tt.want != "" && !slices.ContainsFunc(faults, func(f fault) bool { return f.name == tt.want }) {
			t.Errorf("%s: found %q, want %q", name, faults, tt.want)
		}
	}
}

func TestPlantedFaultsOnTheWireAreFound(t *testing.T) {
	slow.System(t)
	t.Parallel()
	settings, err := os.ReadFile(filepath.Join(repository(t), "proto", "buf.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{
		"buf.yaml":  string(settings),
		"pit.proto": "syntax = \"proto3\";\npackage pit.v1;\nmessage Snake {\n  string name = 1;\n  int32 length = 2;\n}\nservice Pit { rpc Feed(Snake) returns (Snake); }\n",
	}
	earlier := folder(t, files)
	for name, tt := range map[string]struct{ old, new, want string }{
		"nothing":            {"syntax", "syntax", ""},
		"a field":            {"  int32 length = 2;\n", "", `field "2" with name "length"`},
		"a reserved field":   {"int32 length = 2;", "reserved 2;\n  reserved \"length\";", `field "2" with name "length"`},
		"a field's type":     {"int32", "string", `from "int32" to "string"`},
		"a field's name":     {"length", "size", `from "length" to "size"`},
		"a call":             {"rpc Feed(Snake) returns (Snake);", "", `RPC "Feed"`},
		"one more field":     {"= 2;", "= 2;\n  string colour = 3;", ""},
		"one more service":   {"service Pit", "service Zoo {}\nservice Pit", ""},
		"what a comment has": {"message Snake", "// Snake has scales.\nmessage Snake", ""},
	} {
		faults, err := brokenWire(t.Context(), repository(t), earlier, folder(t, changed(files, tt.old, tt.new)))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if tt.want == "" && len(faults) > 0 || tt.want != "" && !slices.ContainsFunc(faults, func(f fault) bool { return strings.Contains(f.name, tt.want) }) {
			t.Errorf("%s: found %q, want %q", name, faults, tt.want)
		}
	}
}
