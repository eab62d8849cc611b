//go:build integration && unix

package releases_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// result is how a test of a release has ended, or one part of it.
type result struct {
	part    string // see exception.part
	outcome string // passed, failed or skipped
	seconds float64
	output  string
}

const passed, failed, skipped = "passed", "failed", "skipped"

// complaints compares the results of one test with the exceptions that concern it.
func complaints(test ownTest, results []result, exceptions []exception) []string {
	if len(results) == 0 {
		return []string{fmt.Sprintf("%s has no result: see the output of its suite", test)}
	}
	var all []string
	for _, r := range results {
		excepted := slices.ContainsFunc(exceptions, func(e exception) bool { return e.covers(r) })
		if r.outcome != passed && !excepted {
			all = append(all, fmt.Sprintf("%s%s %s. Mend the tree or the machine, or give the reason in integration/releases/%s.\n%s", test, r.part, r.outcome, exceptionsFile, r.output))
		}
	}
	for _, e := range exceptions {
		needed := slices.ContainsFunc(results, func(r result) bool { return e.covers(r) && (e.kind != changed || r.outcome == failed) })
		if !needed {
			all = append(all, fmt.Sprintf("%s: %s doesn't need the exception %s: correct it or remove it", e.Where, test, e.pattern))
		}
	}
	return all
}

func TestOnlyListedFailuresPassAndOnlyWhileTheyFail(t *testing.T) {
	t.Parallel()
	test := ownTest{"pit/feed_test.go", "TestFeed"}
	ratFails := []result{{part: "/mouse", outcome: passed}, {part: "/rat", outcome: failed, output: "too large"}}
	for name, tt := range map[string]struct {
		results    []result
		line, want string
	}{
		"a pass":                    {[]result{{outcome: passed}}, "", ""},
		"no result":                 {nil, "", "has no result"},
		"a skip":                    {[]result{{outcome: skipped}}, "", "TestFeed skipped"},
		"a failure":                 {ratFails, "", "too large"},
		"a listed test":             {ratFails, "all changed pit/*::TestFeed # why", ""},
		"a listed part":             {ratFails, "befe254 changed pit/*::TestFeed/r* # why", ""},
		"a part that doesn't count": {ratFails, "befe254 timing pit/*::TestFeed/rat # why", ""},
		"another part":              {ratFails, "befe254 timing pit/*::TestFeed/mouse # why", "TestFeed/rat failed"},
		"another test":              {ratFails, "befe254 changed pit/*::TestFee # why", "TestFeed/rat failed"},
		"another release":           {ratFails, "e02d026 changed pit/*::TestFeed # why", "TestFeed/rat failed"},
		"a change that is undone":   {ratFails[:1], "befe254 changed pit/*::TestFeed # why", "doesn't need the exception"},
		"a part that doesn't exist": {ratFails[:1], "befe254 timing pit/*::TestFeed/vole # why", "doesn't need the exception"},
	} {
		got := complaints(test, tt.results, exceptionsFor(parseExceptions(t, tt.line), release.All()[0], test))
		if tt.want == "" && len(got) > 0 || tt.want != "" && (len(got) != 1 || !strings.Contains(got[0], tt.want)) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
