package arch_test

import (
	"strings"
	"testing"
)

// TestPlantedImportFaultsAreFound and its neighbours show that each rule fires on
// the fault it's there for, and stays silent on what only looks like it.
func TestPlantedImportFaultsAreFound(t *testing.T) {
	t.Parallel()
	may := []layer{
		{name: "wire", folders: []string{"proto"}},
		{name: "engine", uses: []string{"wire"}, folders: []string{"host"}},
		{name: "others", uses: []string{"engine"}, folders: []string{"", "plugin", "host/web"}},
	}
	mustNot := map[string][]string{"host": {"os/exec", "github.com/hashicorp"}}
	for name, tt := range map[string]struct {
		pkg  pkg
		want string // part of the only fault; empty: none
	}{
		"a package without a layer":   {pkg{ImportPath: module + "/web"}, "no row"},
		"an import out of its layers": {pkg{ImportPath: module + "/host", Imports: []string{module + "/plugin"}}, `imports "plugin"`},
		"the root, out of its layers": {pkg{ImportPath: module + "/host", Imports: []string{module}}, `imports ""`},
		"a new package in a folder":   {pkg{ImportPath: module + "/host/internal/new", Imports: []string{module + "/host/pool"}}, ""},
		"a nearer folder's layer":     {pkg{ImportPath: module + "/host/pool", Imports: []string{module + "/host/web/new"}}, `imports "host/web/new"`},
		"a package far down":          {pkg{ImportPath: module + "/host", Deps: []string{"os/exec"}}, "reaches os/exec"},
		"a whole tree far down":       {pkg{ImportPath: module + "/host", Deps: []string{"github.com/hashicorp/raft"}}, "reaches github.com/hashicorp/raft"},
		"a name that starts alike":    {pkg{ImportPath: module + "/host", Deps: []string{"os/execute"}, Imports: []string{module + "x"}}, ""},
		"an import in its layers":     {pkg{ImportPath: module + "/host", Imports: []string{"fmt", module + "/proto/errdefs"}}, ""},
		"the root, importing nobody":  {pkg{ImportPath: module, Imports: []string{"context"}}, ""},
	} {
		expect(t, name, importFaults(tt.pkg, may, mustNot), tt.want)
	}
}

func TestPlantedSlowPromiseIsFound(t *testing.T) {
	t.Parallel()
	const promises = module + "/integration/promises"
	slow := []string{module + "/internal/slow"}
	expect(t, "a test", promiseFaults(pkg{ImportPath: promises, XTestImports: slow}), "imports internal/slow")
	expect(t, "an internal test", promiseFaults(pkg{ImportPath: promises, TestImports: slow}), "imports internal/slow")
	expect(t, "another import", promiseFaults(pkg{ImportPath: promises, XTestImports: []string{"testing"}}), "")
	expect(t, "another package", promiseFaults(pkg{ImportPath: module + "/integration", XTestImports: slow}), "")
}

func TestPlantedMissingPackageCommentIsFound(t *testing.T) {
	t.Parallel()
	files := []string{"a.go"}
	expect(t, "no comment", docFaults(pkg{ImportPath: module + "/host", GoFiles: files}), "no package comment")
	expect(t, "a comment", docFaults(pkg{ImportPath: module + "/host", GoFiles: files, Doc: "Package host …"}), "")
	expect(t, "tests alone", docFaults(pkg{ImportPath: module + "/integration"}), "")
	expect(t, "generated", docFaults(pkg{ImportPath: module + "/proto/snakepit/v1", GoFiles: files}), "")
}

func TestPlantedSourceFaultsAreFound(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		path, src string
		want      string
	}{
		"a goroutine that nobody owns":             {"a.go", `func f() { go f() }`, "go statement"},
		"a goroutine in a test":                    {"a_test.go", `func f() { go f() }`, ""},
		"an init":                                  {"a.go", `func init() {}`, "init"},
		"a method called init":                     {"a.go", `type t int; func (t) init() {}`, ""},
		"the shim's init":                          {"internal/shim/init.go", `func init() {}`, ""},
		"a name that says nothing":                 {"a.go", `type PoolManager struct{}`, "says nothing"},
		"an unexported one":                        {"a.go", `type helper struct{}`, "says nothing"},
		"one inside a function":                    {"a.go", `func f() { type callInfo int }`, "says nothing"},
		"a name that says something":               {"a.go", `type Manageress int; type Database int`, ""},
		"a sleeping test":                          {"a_test.go", `func TestA(t *testing.T) { time.Sleep(1) }`, "time.Sleep"},
		"a sleeping helper":                        {"a_test.go", `func wait() { time.Sleep(1) }`, "time.Sleep"},
		"a sleep in a bubble":                      {"a_test.go", `func TestA(t *testing.T) { synctest.Test(t, func(t *testing.T) { time.Sleep(1) }) }`, ""},
		"a sleep in a helper's bubble":             {"a_test.go", `func TestA(t *testing.T) { inBubble(t, func() { time.Sleep(1) }) }`, ""},
		"a helper beside a bubble":                 {"a_test.go", `func wait() { time.Sleep(1) }; func TestA(t *testing.T) { synctest.Test(t, f) }`, ""},
		"a sleeping test beside one":               {"a_test.go", `func TestB(t *testing.T) { time.Sleep(1) }; func TestA(t *testing.T) { synctest.Test(t, f) }`, "time.Sleep"},
		"a fuzz target that is idle":               {"a_test.go", `func FuzzA(f *testing.F) { f.Add(1) }`, "never calls f.Fuzz"},
		"a fuzz target without a seed":             {"a_test.go", `func FuzzA(f *testing.F) { f.Fuzz(g) }`, "never calls f.Add"},
		"a fuzz target without, but with a helper": {"a_test.go", `func FuzzA(f *testing.F) { g(f); f.Fuzz(h) }; func g(f *testing.F) { f.Helper() }`, "never calls f.Add"},
		"a fuzz target seeded by a helper":         {"a_test.go", `func FuzzA(f *testing.F) { g(f); f.Fuzz(h) }; func g(f *testing.F) { f.Add(1) }`, ""},
		"a fuzz target":                            {"a_test.go", `func FuzzA(f *testing.F) { f.Add(1); f.Fuzz(g) }`, ""},
		"source that isn't Go":                     {"a.go", `func {`, "expected"},
	} {
		expect(t, name, sourceFaults(tt.path, []byte("package a\n"+tt.src+"\n")), tt.want)
	}
	expect(t, "an init that is generated", sourceFaults("a.go", []byte("// Code generated by x. DO NOT EDIT.\npackage a\nfunc init() {}")), "")
}

func TestPlantedTextFaultsAreFound(t *testing.T) {
	t.Parallel()
	// Each is put together here, so that this file isn't itself a fault.
	for _, line := range []string{
		"see /" + "work/main/README.md", "/" + "root/.cache", "cd /" + "home/ann/src", "# TO" + "DO: finish", "// FIX" + "ME",
		"error: not" + " implemented", "https://py" + "pi.org/simple", "see issue" + " 12", "issue" + " #7",
		"see DET" + "AILS 38", "fail" + "ed to open", "a line with a tail ", "a line with a tab\t",
		"/" + "farm/a", "/" + "Users/ann/a", "XX" + "X", "files.python" + "hosted.org", "proxy." + "golang.org", "sum." + "golang.org",
		"registry." + "npmjs.org", "Un" + "able to open",
	} {
		expect(t, line, textFaults("a.md", []byte("fine\n"+line+"\nfine\n")), "a.md:2")
	}
	for _, line := range []string{
		"a/" + "work/of", "$HOME/" + "root/x", "the XXXXXX of mktemp", "github.com/pypi/x", "an issue", "mktemp /tmp/a.XXXXXX", "see DESIGN.md",
	} {
		expect(t, line, textFaults("a.md", []byte(line)), "")
	}
	expect(t, "binary", textFaults("a.bin", []byte("/"+"work/\x00")), "")
}

func TestPlantedDocFaultsAreFound(t *testing.T) {
	t.Parallel()
	exists := func(file, anchor string) bool {
		return strings.HasPrefix(file, "docs/") && file != "docs/eror.md" && anchor == "top"
	}
	if got := anchors("# A `b.c`, d_e?\n```\n# f\n```\n"); len(got) != 1 || got[0] != "a-bc-d_e" {
		t.Errorf("the anchors are %q", got)
	}
	expect(t, "a link to no heading", linkFaults("docs/a.md", "see [this](#bottom)", exists), "#bottom")
	expect(t, "a link between code", linkFaults("README.md", "`a` [this](b.md) `c`\n```\nx\n```\n", exists), "b.md")
	expect(t, "a link that leads nowhere", linkFaults("README.md", "see [this](docs/eror.md#top)", exists), "docs/eror.md")
	expect(t, "a link that leads", linkFaults("docs/README.md", "see [this](errors.md#top), [that](https://go.dev), [here](#top), `Call[T](…)`\n```go\nCall[T](x)\n```\n", exists), "")
}

// expect checks that there is exactly one fault and that it says want, or none
// where want is empty.
func expect(t *testing.T, name string, faults []string, want string) {
	t.Helper()
	switch {
	case want == "" && len(faults) > 0:
		t.Errorf("%s: found %q, want nothing", name, faults)
	case want != "" && (len(faults) != 1 || !strings.Contains(faults[0], want)):
		t.Errorf("%s: found %q, want one fault with %q", name, faults, want)
	}
}

func TestPlantedFaultsOfTheOriginalsPageAreFound(t *testing.T) {
	t.Parallel()
	tests := map[string]int{"TestA": 1, "test_b": 1}
	expect(t, "a test that's there", proofFaults("M1", "`TestA` `test_b`", tests), "")
	expect(t, "a test that isn't", proofFaults("M1", "`TestA` `TestC`", tests), "no test TestC")
	expect(t, "a reason", proofFaults("M1", "not here: there are no atoms", tests), "")
	expect(t, "nothing", proofFaults("M1", "", tests), "names no test")
}
