package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const sampleTests = `package sample

import (
	"testing"

	"` + module + `/internal/slow"
)

func TestPasses(t *testing.T) { t.Log("the noise of a test that passes") }
func TestFails(t *testing.T)  { t.Error("two isn't three") }
func TestSlow(t *testing.T)   { slow.Test(t) }
func TestAsRoot(t *testing.T) { slow.System(t); t.Error("it ran") }
func TestSkips(t *testing.T)  { t.Run("on tuesdays", func(t *testing.T) { t.Skip("no calendar") }) }
`

const exitingTest = `package exits

import (
	"os"
	"testing"
)

func TestExits(t *testing.T) { os.Exit(3) }
`

// checkout makes a module with package slow, enters it, and returns its folder for results.
func checkout(t *testing.T, files map[string]string) string {
	t.Helper()
	marks, err := os.ReadFile("../../../internal/slow/slow.go")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv(twelfthVariable, "")
	t.Setenv(resultsVariable, "results")
	put(t, "go.mod", "module "+module+"\n\ngo 1.26\n")
	put(t, "internal/slow/slow.go", string(marks))
	put(t, skipsFile, "")
	put(t, "results/steps.tsv", "")
	for name, text := range files {
		put(t, name, text)
	}
	return "results"
}

func put(t *testing.T, name, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q isn't in:\n%s", part, text)
		}
	}
}

func wantReport(t *testing.T, folder string, strict bool, want error, lastLine string, parts ...string) {
	t.Helper()
	var out strings.Builder
	if err := reportOn(folder, strict, &out); !errors.Is(err, want) {
		t.Errorf("the report ends with %v, want %v", err, want)
	}
	if !strings.HasSuffix(out.String(), "\n"+lastLine+"\n") {
		t.Errorf("its last line isn't %q:\n%s", lastLine, &out)
	}
	wantAll(t, out.String(), parts...)
}

func TestEveryKindOfFailureIsShownAndCounted(t *testing.T) {
	results := checkout(t, map[string]string{
		"sample/a_test.go": sampleTests, "exits/a_test.go": exitingTest, "broken/a_test.go": "package broken\nvar _ = missing\n",
		"results/steps.tsv": "lint\t7\t2\nquick\t12\t2\nfull\t3\t0\n",
	})
	var out strings.Builder
	if err := run(t.Context(), []string{"go", "quick", "-short", "-vet=off", "./..."}, &out); !errors.Is(err, errRed) {
		t.Errorf("the step ends with %v", err)
	}
	wantAll(t, out.String(), "two isn't three", "undefined: missing")
	if strings.Contains(out.String(), "noise") {
		t.Errorf("it prints the log of a test that passed:\n%s", &out)
	}
	if err := run(t.Context(), []string{"marked", "full", "Test", "-vet=off"}, &out); err != nil {
		t.Errorf("the other step ends with %v", err)
	}
	wantReport(t, results, false, errRed, "3 passed, 4 failed, 1 skipped",
		"  quick: sample TestFails\n", "  quick: exits TestExits\n", "  quick: broken, outside its tests\n", "`make lint` repeats it",
		"full: sample TestSlow\n", "TestSkips/on_tuesdays (a_test.go:13: no calendar)", "    12  quick\n")
}

func TestMarkedTestThatNoBuildHasIsASkip(t *testing.T) {
	results := checkout(t, map[string]string{"sample/a_test.go": "//go:build never\n\n" + sampleTests, "sample/a.go": "package sample\n"})
	if err := run(t.Context(), []string{"marked", "full", "Test", "-vet=off"}, new(strings.Builder)); err != nil {
		t.Errorf("the step ends with %v", err)
	}
	wantReport(t, results, true, errRed, "0 passed, 1 failed, 0 skipped", "TestSlow was skipped (this build doesn't have its file)")
}

func TestMarkThatIsNotTheFirstStatementOfATestIsRefused(t *testing.T) {
	checkout(t, nil)
	for _, function := range []string{
		"func helper(t *testing.T) { slow.Test(t) }",
		"func TestLate(t *testing.T) { t.Parallel(); slow.Test(t) }",
		`func TestParent(t *testing.T) { t.Run("", func(t *testing.T) { slow.Test(t) }) }`,
	} {
		put(t, "sample/a_test.go", sampleTests+function)
		err := run(t.Context(), []string{"go", "quick", "-short", "./..."}, new(strings.Builder))
		if err == nil || !strings.Contains(err.Error(), "a_test.go:14:") {
			t.Errorf("%s: %v", function, err)
		}
	}
}

func TestUnmarkedTestThatOnlyALeanBuildHasIsRefused(t *testing.T) {
	checkout(t, nil)
	for tags, isRefused := range map[string]bool{"linux && !race": true, "snakepit_nomcp": true, "!snakepit_nomcp": false} {
		put(t, "sample/a_test.go", "//go:build "+tags+"\n\n"+sampleTests)
		if _, err := findMarks(); (err != nil) != isRefused {
			t.Errorf("%s: %v", tags, err)
		}
	}
}

func TestTwelveTwelfthsHaveEachMarkedTestOnce(t *testing.T) {
	source := []byte(sampleTests)
	for i := range 100 {
		source = fmt.Appendf(source, "func TestNumber%d(t *testing.T) { slow.Test(t) }\n", i)
	}
	checkout(t, map[string]string{"sample/a_test.go": string(source)})
	runs := map[string]int{}
	for part := 1; part <= twelfths; part++ {
		tests, err := chosenTests("Test", strconv.Itoa(part))
		if err != nil || len(tests) == 0 {
			t.Errorf("twelfth %d has %d tests: %v", part, len(tests), err)
		}
		for _, test := range tests {
			runs[test.name]++
		}
	}
	if len(runs) != 101 || slices.Max(slices.Collect(maps.Values(runs))) != 1 {
		t.Errorf("the 101 tests run so often: %v", runs)
	}
	for _, wrong := range []string{"0", "13", "one"} {
		if _, err := chosenTests("Test", wrong); err == nil {
			t.Errorf("TWELFTH=%s is taken", wrong)
		}
	}
}

const junit = `<?xml version="1.0" encoding="utf-8"?><testsuites name="pytest tests"><testsuite name="pytest">
<testcase classname="tests.test_a" name="test_one" time="0.5" />
<testcase classname="tests.test_a" name="test_two[x]" time="2.5"><skipped type="pytest.skip" message="needs a GPU">a.py:1</skipped></testcase>
</testsuite></testsuites>`

func TestOnlyListedSkipsPassInCI(t *testing.T) {
	results := checkout(t, map[string]string{"results/py.xml": junit, "results/steps.tsv": "py\t3\t0\n"})
	wantReport(t, results, false, nil, "1 passed, 0 failed, 1 skipped", "test_two[x] (needs a GPU)\n")
	for _, other := range []string{"", "tests.test_a test_tw # a part of its name", "tests.test_b test_two # another module"} {
		put(t, skipsFile, other)
		wantReport(t, results, true, errRed, "1 passed, 1 failed, 0 skipped", "test_two[x] was skipped (needs a GPU)")
	}
	put(t, skipsFile, "tests.test_a test_two # CI has no GPU\n")
	wantReport(t, results, true, nil, "1 passed, 0 failed, 1 skipped", "test_two[x] (needs a GPU)\n")
}

func TestFailuresAndErrorsOfPytestCount(t *testing.T) {
	results := checkout(t, map[string]string{"results/steps.tsv": "py\t3\t2\n", "results/py+arrow.xml": `<testsuites><testsuite>
<testcase classname="tests.test_a" name="test_one" time="1"><failure message="no">text</failure></testcase>
<testcase classname="" name="tests.test_b" time="0"><error message="collection failure">text</error></testcase>
</testsuite></testsuites>`})
	wantReport(t, results, true, errRed, "0 passed, 2 failed, 0 skipped", "py: tests.test_a test_one", "py: tests tests.test_b")
}

func TestReportNamesTheTwentySlowest(t *testing.T) {
	t.Parallel()
	var r report
	for i := range 30 {
		r.results = append(r.results, result{Test: "Test", Seconds: float64(i)})
	}
	if got := r.slowest(); len(got) != 20 || !strings.HasPrefix(got[0], "  29.0") || !strings.HasPrefix(got[19], "  10.0") {
		t.Errorf("%q", got)
	}
}

func TestLineWithoutAReasonIsRefused(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "skips.txt")
	for _, line := range []string{"host TestA", "host TestA # ", "TestA # why"} {
		put(t, path, "# a comment\r\n"+line+"\r\n")
		if _, err := readList(path); err == nil || !strings.Contains(err.Error(), "skips.txt:2") {
			t.Errorf("%q: %v", line, err)
		}
	}
}
