package main

import (
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// sources are packages by their path, as source.
type sources map[string]string

func (s sources) Import(path string) (*types.Package, error) {
	source, ok := s[path]
	if !ok {
		return nil, errors.New("there is no such package")
	}
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path+".go", source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	pkg, err := (&types.Config{Importer: s}).Check(path, fset, []*ast.File{file}, nil)
	if err != nil {
		return nil, err
	}
	return pkg, nil
}

// cached makes each package once: the same type is then the same wherever it's imported.
type cached struct {
	from types.Importer
	made map[string]*types.Package
}

func (c cached) Import(path string) (*types.Package, error) {
	if c.made[path] != nil {
		return c.made[path], nil
	}
	pkg, err := c.from.Import(path)
	c.made[path] = pkg
	return pkg, err
}

func importing(s sources) types.Importer { return cached{s, map[string]*types.Package{}} }

const pit = module + "/pit"

// earlier is what programs were written against.
const earlier = `package pit
type Snake struct { Name string; Length int; scales int }
func (Snake) Hiss(times int) error { return nil }
func (*Snake) Eat(prey ...string) {}
type Keeper interface { Feed(s *Snake) error }
type Sealed interface { Open(); sealed() }
type Kind string
const Adder Kind = "adder"
const Most = 5
var Default Snake
func New(name string, kind Kind) (*Snake, error) { return nil, nil }
func Map[T any, U comparable](in []T, f func(T) U) []U { return nil }
type Nest[T any] struct { Eggs []T }
func (n *Nest[T]) Add(egg T) {}
`

func TestPlantedFaultsInGoAreFound(t *testing.T) {
	t.Parallel()
	program, err := record(importing(sources{pit: earlier}), pit)
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct{ old, new, want string }{
		"nothing":                          {"", "", ""},
		"a name that's gone":               {"var Default Snake", "", "go pit.Default"},
		"a type that's gone, named by all": {"Kind", "Sort", "go pit.Kind"},
		"a function's parameter":           {"New(name string, kind Kind)", "New(name string)", "go pit.New"},
		"a function's result":              {"(*Snake, error)", "(any, error)", "go pit.New"},
		"a generic function's parameter":   {"in []T", "in [3]T", "go pit.Map"},
		"a stricter constraint":            {"U comparable", "U ~int", "go pit.Map"},
		"a method that's gone":             {"func (Snake) Hiss(times int) error { return nil }", "", "go pit.Snake.Hiss"},
		"a method's signature":             {"Hiss(times int)", "Hiss(times int64)", "go pit.Snake.Hiss"},
		"a method of pointers alone":       {"(Snake) Hiss", "(*Snake) Hiss", "go pit.Snake.Hiss"},
		"a generic type's method":          {"Add(egg T)", "Add(egg *T)", "go pit.Nest.Add"},
		"a field that's gone":              {"Length int; ", "", "go pit.Snake.Length"},
		"a field's type":                   {"Length int", "Length int64", "go pit.Snake.Length"},
		"a struct that can't be compared":  {"scales int", "scales []int", "go pit.Snake"},
		"one more method to implement":     {"Feed(s *Snake) error", "Feed(s *Snake) error; Clean()", "go pit.Keeper, implemented by others"},
		"a constant's value":               {`"adder"`, `"viper"`, "go pit.Adder"},
		"an untyped constant's value":      {"Most = 5", "Most = 6", "go pit.Most"},
		"a constant's type":                {"Most = 5", "Most int64 = 5", "go pit.Most"},
		"what a type is":                   {"type Kind string", "type Kind = string", ""},
		"one more field":                   {"scales int", "scales int; Colour string", ""},
		"one more method":                  {"var Default Snake", "var Default Snake; func (Snake) Sleep() {}", ""},
		"one more in a sealed interface":   {"Open();", "Open(); Close();", ""},
		"a parameter's name":               {"New(name string", "New(called string", ""},
	} {
		later := earlier
		if tt.old != "" {
			later = strings.ReplaceAll(earlier, tt.old, tt.new)
		}
		expect(t, name, program, sources{pit: later}, tt.want)
	}
}

func TestTypesMayMoveToAnotherPackageAndStayAsAliases(t *testing.T) {
	t.Parallel()
	program, err := record(importing(sources{pit: earlier}), pit)
	if err != nil {
		t.Fatal(err)
	}
	moved := strings.Replace(earlier, "package pit", "package reptile", 1)
	aliases := `package pit
import "reptile"
type Snake = reptile.Snake
type Keeper = reptile.Keeper
type Sealed = reptile.Sealed
type Kind = reptile.Kind
const Adder = reptile.Adder
const Most = reptile.Most
var Default = reptile.Default
func New(name string, kind reptile.Kind) (*reptile.Snake, error) { return reptile.New(name, kind) }
func Map[T any, U comparable](in []T, f func(T) U) []U { return nil }
type Nest[T any] = reptile.Nest[T]
`
	expect(t, "all of it", program, sources{pit: aliases, "reptile": moved}, "")
	expect(t, "a method lost on the way", program, sources{pit: aliases, "reptile": strings.Replace(moved, "Hiss", "Rattle", 1)}, "go pit.Snake.Hiss")
	expect(t, "an alias forgotten", program, sources{pit: strings.Replace(aliases, "type Kind =", "type Sort =", 1), "reptile": moved}, "go pit.Kind")
}

func TestInternalPackageBehindAnAliasMayMove(t *testing.T) {
	t.Parallel()
	const hidden = "package den\ntype Snake struct{ Name string }"
	behind := func(path, source string) sources {
		return sources{pit: "package pit\nimport \"" + path + "\"\ntype Snake = den.Snake", path: source}
	}
	program, err := record(importing(behind(pit+"/internal/den", hidden)), pit)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, "it moves", program, behind(module+"/internal/den", hidden), "")
	expect(t, "a field is lost", program, behind(pit+"/internal/den", strings.Replace(hidden, "Name", "Title", 1)), "go pit.Snake.Name")
}

// expect checks that a program finds exactly one fault, with this name, or none.
func expect(t *testing.T, name, program string, later sources, want string) {
	t.Helper()
	imp := importing(later)
	if _, err := imp.Import(pit); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	faults, err := broken(program, imp)
	if err != nil {
		t.Fatal(err)
	}
	if want == "" && len(faults) > 0 || want != "" && (len(faults) != 1 || faults[0].name != want) {
		t.Errorf("%s: found %q, want %q", name, faults, want)
	}
}

func TestPlantedFaultsInTheProgramAreFound(t *testing.T) {
	t.Parallel()
	was := description{
		"command pit": "a command", "command pit feed": "a command", "command pit feed all": "a command",
		"flag pit --data": "string", "flag pit feed --data": "string", "flag pit feed --times": "int", "flag pit feed -t": "--times",
		"knob wait": "1s unless set", "knob wait=1": "1s", "knob SNAKEPIT_WAIT=1": "1s", "knob pools.a.wait=1": "1s", "knob wait=10m": "10m",
		"knob wait_ms": "1s unless set", "knob wait_ms=1": "1ms",
	}
	for name, tt := range map[string]struct {
		change func(d description)
		want   string
	}{
		"nothing":            {func(description) {}, ""},
		"what is new":        {func(d description) { d["flag pit --new"], d["knob new"], d["knob wait=20m"] = "int", "1", "20m" }, ""},
		"a command":          {func(d description) { drop(d, "command pit feed", "flag pit feed") }, "command pit feed"},
		"a flag":             {func(d description) { drop(d, "flag pit feed --times") }, "flag pit feed --times"},
		"a flag of all":      {func(d description) { drop(d, "flag pit --data", "flag pit feed --data") }, "flag pit --data"},
		"a flag's shorthand": {func(d description) { drop(d, "flag pit feed -t") }, "flag pit feed -t"},
		"a flag's kind":      {func(d description) { d["flag pit feed --times"] = "string" }, "flag pit feed --times"},
		"a knob": {func(d description) {
			drop(d, "knob wait=", "knob SNAKEPIT_WAIT=", "knob pools.a.wait=")
			delete(d, "knob wait")
		}, "knob wait"},
		"a knob's alias":    {func(d description) { drop(d, "knob wait_ms") }, "knob wait_ms"},
		"a knob's default":  {func(d description) { d["knob wait"] = "2s unless set" }, "knob wait"},
		"a knob's range":    {func(d description) { drop(d, "knob wait=10m") }, "knob wait=10m"},
		"a knob's variable": {func(d description) { drop(d, "knob SNAKEPIT_WAIT") }, "knob SNAKEPIT_WAIT=1"},
		"an alias's unit":   {func(d description) { d["knob wait_ms=1"] = "1s" }, "knob wait_ms=1"},
		"a knob's unit": {func(d description) {
			d["knob wait=1"], d["knob SNAKEPIT_WAIT=1"], d["knob pools.a.wait=1"] = "1m", "1m", "1m"
		}, "knob wait=1"},
		"a knob of the pools": {func(d description) { drop(d, "knob pools.a.wait") }, "knob pools.a.wait=1"},
	} {
		is := maps.Clone(was)
		tt.change(is)
		if faults := lost(was, is); tt.want == "" && len(faults) > 0 || tt.want != "" && (len(faults) != 1 || faults[0].name != tt.want) {
			t.Errorf("%s: found %q, want %q", name, faults, tt.want)
		}
	}
}

// drop removes whatever begins with one of these.
func drop(d description, prefixes ...string) {
	for name := range d {
		for _, prefix := range prefixes {
			if strings.HasPrefix(name, prefix) {
				delete(d, name)
			}
		}
	}
}

func TestLostRouteOperationOrMetricIsNamedOnce(t *testing.T) {
	t.Parallel()
	describe := func(document string) description {
		d := description{"route GET /v1/pit": "for the role read", "metric feeds": "a counter", "metric feeds pool": "a label"}
		var parsed any
		if err := json.Unmarshal([]byte(document), &parsed); err != nil {
			t.Fatal(err)
		}
		d.addDocument("openapi", parsed)
		return d
	}
	const document = `{"paths": {"/feed": {"operationId": "feed", "summary": "Feeds.", "parameters": [{"name": "A", "in": "header"}]}}}`
	for name, tt := range map[string]struct{ old, new, dropped, want string }{
		"prose":               {old: "Feeds.", new: "Gives food."},
		"one more parameter":  {old: `[{`, new: `[{"name": "B", "in": "query"}, {`},
		"an operationId":      {old: `"feed"`, new: `"pit.feed"`, want: "openapi paths /feed operationId"},
		"a path":              {old: "/feed", new: "/nourish", want: "openapi paths /feed"},
		"a parameter":         {old: `"A"`, new: `"B"`, want: "openapi paths /feed parameters A"},
		"a route":             {dropped: "route", want: "route GET /v1/pit"},
		"a metric, and label": {dropped: "metric", want: "metric feeds"},
		"a label":             {dropped: "metric feeds pool", want: "metric feeds pool"},
	} {
		is := describe(strings.Replace(document, tt.old, tt.new, 1))
		if tt.dropped != "" {
			drop(is, tt.dropped)
		}
		if faults := lost(describe(document), is); tt.want == "" && len(faults) > 0 || tt.want != "" && (len(faults) != 1 || faults[0].name != tt.want) {
			t.Errorf("%s: found %q, want %q", name, faults, tt.want)
		}
	}
}

func TestExceptionAllowsItsFaultForItsReleaseAlone(t *testing.T) {
	t.Parallel()
	found := []fault{{"knob wait", "is 2s, was 1s"}}
	for list, want := range map[string]string{
		"":                                "is 2s, was 1s",
		"# befe254 knob wait # a comment": "is 2s, was 1s",
		"e02d026 knob wait # too fast":    "is 2s, was 1s",
		"befe254 knob wait # too fast":    "",
		"befe254 knob wait # too fast\nbefe254 knob gone # it was wrong": "remove list:2",
	} {
		exceptions, err := release.ParseExceptions("list", list)
		if err != nil {
			t.Fatal(err)
		}
		left := without(found, release.All()[0], exceptions)
		if want == "" && len(left) > 0 || want != "" && (len(left) != 1 || !strings.Contains(left[0].text, want)) {
			t.Errorf("%q leaves %q, want %q", list, left, want)
		}
	}
}
