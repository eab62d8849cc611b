//go:build integration && unix

package releases_test

import (
	"go/build"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const pythonTests = "python/tests"

// ownTest is a test function of a release, in Go or in Python.
type ownTest struct{ file, name string }

func (o ownTest) String() string { return o.file + "::" + o.name }

// suite is the folder of the test, whose tests one process runs.
func (o ownTest) suite() string { return path.Dir(o.file) }

var (
	externalPackage  = regexp.MustCompile(`(?m)^package \w+_test$`)
	exportedFunction = regexp.MustCompile(`(?m)^func [A-Z]`)
	testFunction     = regexp.MustCompile(`(?m)^func (Test|Fuzz|Benchmark|Example)`)
	goTest           = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(\w+ \*testing\.[TF]\)`)
	goExample        = regexp.MustCompile(`(?m)^func (Example\w*)\(\) \{\n(?:(?:\t.*)?\n)*?\t// (?:Unordered o|O)utput:`)
	markedTest       = regexp.MustCompile(`(?m)^func (Test\w+)\(.*\n\tslow\.`)
	pythonTest       = regexp.MustCompile(`(?m)^(?:    )?(?:async )?def (test_\w+)\(`)
)

// ownTests lists the black-box tests among a release's files, without building anything.
func ownTests(t *testing.T, files fs.FS) []ownTest {
	t.Helper()
	var all []ownTest
	for _, file := range fileNames(t, files) {
		var patterns []*regexp.Regexp
		switch {
		case strings.HasPrefix(file, pythonTests+"/test_"):
			patterns = append(patterns, pythonTest)
		case strings.HasSuffix(file, "_test.go") && !isWhiteBox(t, files, file) && isBuiltHere(t, files, file):
			patterns = append(patterns, goTest, goExample)
		}
		for _, pattern := range patterns {
			for _, match := range pattern.FindAllSubmatch(readFile(t, files, file), -1) {
				all = append(all, ownTest{file, string(match[1])})
			}
		}
	}
	return all
}

// withoutSlowTests leaves out the Go tests that the release itself keeps out of its `make test`.
func withoutSlowTests(t *testing.T, files fs.FS, tests []ownTest) []ownTest {
	t.Helper()
	slow := map[string]bool{}
	for _, file := range fileNames(t, files) {
		if !strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, match := range markedTest.FindAllSubmatch(readFile(t, files, file), -1) {
			slow[string(match[1])] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(tests), func(test ownTest) bool { return slow[test.name] })
}

// isWhiteBox reports whether a file is a Go test that is compiled into a package of the product.
// The examples are users of the product, so their tests may look inside them.
func isWhiteBox(t *testing.T, files fs.FS, file string) bool {
	t.Helper()
	return strings.HasSuffix(file, "_test.go") && !strings.HasPrefix(file, "examples/") && !externalPackage.Match(readFile(t, files, file))
}

// lendsToBlackBox reports whether a white-box file has no tests, and exports functions for the
// package's black-box tests, which don't compile without it.
func lendsToBlackBox(t *testing.T, files fs.FS, file string) bool {
	t.Helper()
	source := readFile(t, files, file)
	return exportedFunction.Match(source) && !testFunction.Match(source)
}

func isBuiltHere(t *testing.T, files fs.FS, file string) bool {
	t.Helper()
	here := build.Default
	here.BuildTags = []string{"integration"}
	here.OpenFile = func(name string) (io.ReadCloser, error) { return files.Open(name) }
	built, err := here.MatchFile(path.Split(file))
	if err != nil {
		t.Fatal(err)
	}
	return built
}
