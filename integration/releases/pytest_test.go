//go:build integration && unix

package releases_test

import (
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
)

// pytestReport is a line that testdata/selection.py writes.
type pytestReport struct {
	File, Name, Part, Outcome, Output string
	Seconds                           float64
}

// runPython runs tests of the SDK in a tree.
func runPython(t *testing.T, tree string, tests []ownTest) map[ownTest][]result {
	t.Helper()
	scratch := t.TempDir()
	var selection, files []string
	for _, test := range tests {
		selection = append(selection, path.Base(test.file)+"::"+test.name)
		files = append(files, filepath.Join(tree, test.file))
	}
	selectionFile, reportsFile := filepath.Join(scratch, "selection"), filepath.Join(scratch, "reports")
	if err := os.WriteFile(selectionFile, []byte(strings.Join(selection, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	copyFile(t, os.DirFS("testdata"), "selection.py", filepath.Join(tree, "python"))
	args := []string{"-m", "pytest", "-p", "selection", "--selection=" + selectionFile, "--reports=" + reportsFile, "--continue-on-collection-errors"}
	printed, err := output(command(bounded(t), filepath.Join(tree, "python"), program.Python(t), append(args, slices.Compact(files)...)...))
	results := readPytestReports(t, reportsFile)
	reportStrayFailure(t, tests, results, err, printed)
	return results
}

func readPytestReports(t *testing.T, file string) map[ownTest][]result {
	t.Helper()
	lines, err := os.ReadFile(file)
	if err != nil && !os.IsNotExist(err) { // it's missing if no test has ended
		t.Fatal(err)
	}
	results := map[ownTest][]result{}
	for line := range strings.Lines(string(lines)) {
		var r pytestReport
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("%v in the report %q", err, line)
		}
		test := ownTest{path.Join(pythonTests, r.File), r.Name}
		results[test] = append(results[test], result{part: r.Part, outcome: r.Outcome, seconds: r.Seconds, output: r.Output})
	}
	return results
}
