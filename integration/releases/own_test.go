//go:build integration && unix

package releases_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// trial runs the tests of one release against the working tree.
type trial struct {
	release    release.Release
	exceptions []exception
	tree       string       // see mixedTree
	compile    func() error // compiles the tree's packages, once for all suites
}

// TestOwnTestsPass replays the newest release's tests, which hold what the earlier releases have promised.
// It has subtests RELEASE/SUITE/TEST. Only those that -run selects are run.
func TestOwnTestsPass(t *testing.T) {
	t.Parallel()
	r := release.Newest()
	t.Run(r.String(), func(t *testing.T) {
		t.Parallel()
		files := filesOf(t, r)
		tr := trial{release: r, exceptions: readExceptions(t), tree: mixedTree(t, files, readMovedNames(t))}
		compiler := command(bounded(t), tr.tree, "go", "list", "-export", "./cmd/...", "./examples/...")
		tr.compile = sync.OnceValue(func() error {
			_, err := output(compiler)
			return err
		})
		tests := ownTests(t, files)
		tr.removePrivateGoFiles(t, tests)
		suites := tr.suites(t, withoutSlowTests(t, files, tests))
		for _, folder := range slices.Sorted(maps.Keys(suites)) {
			t.Run(suiteName(folder), func(t *testing.T) {
				t.Parallel()
				tr.run(t, suites[folder])
			})
		}
	})
}

// removePrivateGoFiles removes the files that are listed whole as private: one file that doesn't
// compile would stop its package's tests.
func (tr trial) removePrivateGoFiles(t *testing.T, tests []ownTest) {
	t.Helper()
	isPrivateFile := func(e exception) bool { return e.kind == private && e.name == "" }
	for _, test := range tests {
		if test.suite() == pythonTests || !slices.ContainsFunc(exceptionsFor(tr.exceptions, tr.release, test), isPrivateFile) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(tr.tree, test.file)); err != nil {
			t.Fatal(err)
		}
	}
}

// suites groups the tests that aren't left out by their folders.
func (tr trial) suites(t *testing.T, tests []ownTest) map[string][]ownTest {
	t.Helper()
	suites, leftOut := map[string][]ownTest{}, map[string]int{}
	for _, test := range tests {
		exceptions := exceptionsFor(tr.exceptions, tr.release, test)
		if i := slices.IndexFunc(exceptions, exception.leavesOut); i >= 0 {
			leftOut[exceptions[i].kind]++
		} else {
			suites[test.suite()] = append(suites[test.suite()], test)
		}
	}
	t.Logf("%d black-box tests; left out, by kind: %v", len(tests), leftOut)
	if len(suites["integration"]) == 0 || len(suites[pythonTests]) == 0 {
		t.Fatal("the tests of the program or of the SDK weren't found, or are all left out")
	}
	return suites
}

// suiteName has no slash, so that -run can select a suite without those in the folders below it.
func suiteName(folder string) string {
	if folder == "." {
		return "snakepit"
	}
	return strings.ReplaceAll(folder, "/", "-")
}

// run runs the tests of one suite in one process, and reports each as a subtest. A parallel subtest
// waits for the end of this function, so it first adds its test to the selection and later reads
// the results.
func (tr trial) run(t *testing.T, tests []ownTest) {
	t.Helper()
	var selected []ownTest
	var results map[ownTest][]result
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			selected = append(selected, test)
			t.Parallel()
			if results != nil { // else the suite has said why it couldn't run
				tr.report(t, test, results[test])
			}
		})
	}
	if len(selected) > 0 {
		results = tr.execute(t, selected)
	}
}

// execute also logs the failures at once: the subtests that report them wait behind the other suites.
func (tr trial) execute(t *testing.T, tests []ownTest) map[ownTest][]result {
	t.Helper()
	runner := runPython
	if tests[0].suite() != pythonTests {
		runner = runGo
		if err := tr.compile(); err != nil {
			t.Fatal(err)
		}
	}
	began := time.Now()
	results := runner(t, tr.tree, tests)
	var failing []string
	for _, test := range tests {
		if len(tr.complaints(test, results[test])) > 0 {
			failing = append(failing, test.name)
		}
	}
	t.Logf("%d tests in %s; failing: %v", len(tests), time.Since(began).Round(time.Second), failing)
	return results
}

func (tr trial) complaints(test ownTest, results []result) []string {
	return complaints(test, results, exceptionsFor(tr.exceptions, tr.release, test))
}

func (tr trial) report(t *testing.T, test ownTest, results []result) {
	t.Helper()
	var seconds float64
	for _, r := range results {
		seconds += r.seconds
	}
	t.Logf("%s took %.2f s", test, seconds)
	for _, complaint := range tr.complaints(test, results) {
		t.Error(complaint)
	}
}

// reportStrayFailure fails a suite whose process has failed for more than its tests' failures: it
// didn't build, crashed, or has leaked something.
func reportStrayFailure(t *testing.T, tests []ownTest, results map[ownTest][]result, err error, printed string) {
	t.Helper()
	anyFailed, anyMissing := false, false
	for _, test := range tests {
		anyMissing = anyMissing || len(results[test]) == 0
		anyFailed = anyFailed || slices.ContainsFunc(results[test], func(r result) bool { return r.outcome == failed })
	}
	switch {
	case len(results) == 0:
		t.Fatalf("no test of the suite has ended: %v\n%s", err, printed)
	case anyMissing, err != nil && !anyFailed:
		t.Errorf("the suite hasn't ended in order: %v\n%s", err, printed)
	}
}
