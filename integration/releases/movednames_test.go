//go:build integration && unix

package releases_test

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	// fromImport matches an import of names from the SDK that stands on one line.
	fromImport = regexp.MustCompile(`from (snakepit[\w.]*) import (\w+(?:, \w+| as \w+)*)`)
	// privateModule matches the full name of a private module directly in the SDK's package.
	privateModule = regexp.MustCompile(`\bsnakepit\._[a-z]+\b`)
	// privateUse matches either, so that no name is translated twice.
	privateUse = regexp.MustCompile(fromImport.String() + "|" + privateModule.String())
)

// movedNames has today's name for each private name of the SDK that has moved since the newest release.
type movedNames map[string]string

func readMovedNames(t *testing.T) movedNames {
	t.Helper()
	moved := movedNames{}
	for line := range strings.Lines(string(readFile(t, os.DirFS("."), "movednames.txt"))) {
		line, _, _ = strings.Cut(line, "#")
		switch names := strings.Fields(line); len(names) {
		case 0:
		case 2:
			moved[names[0]] = names[1]
		default:
			t.Fatalf("movednames.txt: %q isn't two names", line)
		}
	}
	return moved
}

// rewrite translates a Python file in place.
func (m movedNames) rewrite(t *testing.T, file string) {
	t.Helper()
	source := readFile(t, os.DirFS(filepath.Dir(file)), filepath.Base(file))
	if err := os.WriteFile(file, []byte(m.translate(string(source))), 0o600); err != nil {
		t.Fatal(err)
	}
}

// translate replaces the moved names in Python source. It also does so in strings, because tests
// hand code to other processes. Each line keeps its number.
func (m movedNames) translate(source string) string {
	return privateUse.ReplaceAllStringFunc(source, func(use string) string {
		if parts := fromImport.FindStringSubmatch(use); parts != nil {
			return m.translateImport(parts[1], parts[2])
		}
		return m.today(use)
	})
}

// translateImport returns statements that bind the same names as `from module import list`.
func (m movedNames) translateImport(module, list string) string {
	var statements, staying []string
	for item := range strings.SplitSeq(list, ", ") {
		name, alias, _ := strings.Cut(item, " as ")
		now, hasMoved := m[module+"."+name]
		if !hasMoved {
			staying = append(staying, item)
			continue
		}
		dot := strings.LastIndex(now, ".")
		statements = append(statements, "from "+now[:dot]+" import "+now[dot+1:]+" as "+cmp.Or(alias, name))
	}
	if len(staying) > 0 {
		statements = append(statements, "from "+m.today(module)+" import "+strings.Join(staying, ", "))
	}
	return strings.Join(statements, "; ")
}

func (m movedNames) today(name string) string { return cmp.Or(m[name], name) }

func TestMovedNamesAreTranslated(t *testing.T) {
	t.Parallel()
	moved := movedNames{"snakepit._lane": "snakepit._lane.lane", "snakepit._adapter.Tool": "snakepit._tools.toolbox.Tool"}
	for source, want := range map[string]string{
		"from snakepit._lane import Lane, Other":      "from snakepit._lane.lane import Lane, Other",
		"from snakepit._lane import (\n":              "from snakepit._lane.lane import (\n",
		"  from snakepit import tool, _lane  # why":   "  from snakepit._lane import lane as _lane; from snakepit import tool  # why",
		"from snakepit import _lane as it":            "from snakepit._lane import lane as it",
		"from snakepit._adapter import Tool, collect": "from snakepit._tools.toolbox import Tool as Tool; from snakepit._adapter import collect",
		`"snakepit._lane" in sys.modules`:             `"snakepit._lane.lane" in sys.modules`,
		"from snakepit import _values as values":      "from snakepit import _values as values",
		"import snakepit._lanelistener":               "import snakepit._lanelistener",
	} {
		if got := moved.translate(source); got != want {
			t.Errorf("%q becomes %q, want %q", source, got, want)
		}
	}
}
