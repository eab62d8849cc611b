//go:build integration && unix

package releases_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

// goEvent is a line of `go test -json`.
type goEvent struct {
	Action, Test, Output string
	Elapsed              float64
}

// runGo runs tests of one package in a tree, with a fixed seed and without the race detector.
func runGo(t *testing.T, tree string, tests []ownTest) map[ownTest][]result {
	t.Helper()
	var names []string
	for _, test := range tests {
		names = append(names, test.name)
	}
	cmd := command(bounded(t), tree, "go", "test", "-json", "-tags=integration", "-count=1", "-vet=off", "-timeout=0",
		"-run=^("+strings.Join(names, "|")+")$", "./"+tests[0].suite())
	cmd.Env = append(cmd.Environ(), "RAPID_SEED=1")
	events, err := output(cmd)
	results, printed := readGoEvents(events, tests)
	reportStrayFailure(t, tests, results, err, printed)
	return results
}

// readGoEvents returns the results of the tests, and what was printed apart from tests that ended.
func readGoEvents(events string, tests []ownTest) (map[ownTest][]result, string) {
	outcomes := map[string]string{"pass": passed, "fail": failed, "skip": skipped}
	results, printed := map[ownTest][]result{}, map[string]string{}
	for line := range strings.Lines(events) {
		var e goEvent
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			e.Output = line
		}
		printed[e.Test] += e.Output
		name, _, _ := strings.Cut(e.Test, "/")
		i := slices.IndexFunc(tests, func(test ownTest) bool { return test.name == name })
		if outcomes[e.Action] == "" || i < 0 {
			continue
		}
		ended := result{part: strings.TrimPrefix(e.Test, name), outcome: outcomes[e.Action], seconds: e.Elapsed, output: printed[e.Test]}
		results[tests[i]] = addGoResult(results[tests[i]], ended)
		delete(printed, e.Test)
	}
	var rest strings.Builder
	for _, text := range printed {
		rest.WriteString(text)
	}
	return results, rest.String()
}

// addGoResult adds the result of a test or subtest, which comes after those of its own subtests.
// A parent that fails with a subtest isn't a failure of its own: the subtest gets its output.
func addGoResult(earlier []result, ended result) []result {
	for i, r := range earlier {
		if r.outcome == failed && strings.HasPrefix(r.part, ended.part+"/") {
			earlier[i].output += ended.output
			return earlier
		}
	}
	return append(earlier, ended)
}

func TestGoEventsGiveEachFailureOnceAndKeepTheOutputOfACrash(t *testing.T) {
	t.Parallel()
	feed, crash := ownTest{"pit_test.go", "TestFeed"}, ownTest{"pit_test.go", "TestCrash"}
	results, printed := readGoEvents(`{"Action": "pass", "Test": "TestFeed/mouse"}
{"Action": "output", "Test": "TestFeed/rat", "Output": "too large"}
{"Action": "fail", "Test": "TestFeed/rat"}
{"Action": "fail", "Test": "TestFeed"}
{"Action": "output", "Test": "TestCrash", "Output": "SIGSEGV"}
{"Action": "fail"}
`, []ownTest{feed, crash})
	want := []result{{part: "/mouse", outcome: passed}, {part: "/rat", outcome: failed, output: "too large"}}
	if !slices.Equal(results[feed], want) || len(results[crash]) > 0 || printed != "SIGSEGV" {
		t.Errorf("got %+v and %q", results, printed)
	}
}
