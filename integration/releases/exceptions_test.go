//go:build integration && unix

package releases_test

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

const exceptionsFile = "exceptions.txt"

const (
	changed = "changed" // its tests run, and must fail. Those of the other kinds don't count
	private = "private"
)

var kinds = []string{changed, private, "source", "timing", "machine", "budget"}

// exception is one pattern of a line in exceptions.txt, whose head explains the format.
type exception struct {
	release.Exception

	kind, pattern string
	file, name    string
	part          string // of a test: a subtest as /NAME, or parameters as [ID]; empty: all of it
}

var exceptionPattern = regexp.MustCompile(`^([^:]+)(?:::([\w*]+)([/\[].*)?)?$`)

func readExceptions(t *testing.T) []exception {
	t.Helper()
	return parseExceptions(t, string(readFile(t, os.DirFS("."), exceptionsFile)))
}

func parseExceptions(t *testing.T, text string) []exception {
	t.Helper()
	lines, err := release.ParseExceptions(exceptionsFile, text)
	if err != nil {
		t.Fatal(err)
	}
	var all []exception
	for _, line := range lines {
		words := strings.Fields(line.What)
		if len(words) < 2 || !slices.Contains(kinds, words[0]) {
			t.Fatalf("%s: after the release come one of %v and at least one pattern", line.Where, kinds)
		}
		for _, pattern := range words[1:] {
			parts := exceptionPattern.FindStringSubmatch(pattern)
			if parts == nil {
				t.Fatalf("%s: %s is none of FILE, FILE::TEST, FILE::TEST/SUBTEST and FILE::TEST[ID]", line.Where, pattern)
			}
			all = append(all, exception{Exception: line, kind: words[0], pattern: pattern, file: parts[1], name: parts[2], part: parts[3]})
		}
	}
	return all
}

// concerns reports whether the exception is about a test, or about a part of it.
func (e exception) concerns(r release.Release, test ownTest) bool {
	inFile, _ := path.Match(e.file, test.file) // a malformed pattern matches nothing, which is reported
	return e.AppliesTo(r) && inFile && (e.name == "" || matches(e.name, test.name))
}

// leavesOut reports whether the tests that the exception concerns aren't run.
func (e exception) leavesOut() bool { return e.kind != changed && e.part == "" }

func (e exception) covers(r result) bool { return e.part == "" || matches(e.part, r.part) }

// matches compares a text with a pattern in which * is any text.
func matches(pattern, text string) bool {
	return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$").MatchString(text)
}

// exceptionsFor returns those that concern a test.
func exceptionsFor(all []exception, r release.Release, test ownTest) []exception {
	return slices.DeleteFunc(slices.Clone(all), func(e exception) bool { return !e.concerns(r, test) })
}

func TestEachExceptionMatchesATest(t *testing.T) {
	t.Parallel()
	r := release.Newest()
	tests := ownTests(t, filesOf(t, r))
	unused := slices.DeleteFunc(readExceptions(t), func(e exception) bool {
		return slices.ContainsFunc(tests, func(test ownTest) bool { return e.concerns(r, test) })
	})
	for _, e := range unused {
		t.Errorf("%s: %s matches no test of %s: correct it or remove it", e.Where, e.pattern, r)
	}
}
