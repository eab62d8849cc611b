package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/slow"
)

const module = "github.com/snakepit-go/snakepit"

// twelfths is the number of parts of which CI runs one.
const twelfths = 12

// runAll runs go test, and keeps the results. It first checks the marks, since this run skips the tests that have one.
// name is that of the step, followed by "+" and a word if the step has several runs.
func runAll(ctx context.Context, name string, args []string, out io.Writer) error {
	if _, err := findMarks(); err != nil {
		return err
	}
	step, _, _ := strings.Cut(name, "+")
	results, exit := goTest(ctx, step, args, out)
	return errors.Join(exit, keepResults(name, results))
}

// runMarked runs go test for the tests that have a mark, and keeps the results.
func runMarked(ctx context.Context, step, mark string, args []string, out io.Writer) error {
	tests, err := chosenTests(mark, os.Getenv(twelfthVariable))
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(out, "%d tests that call slow.%s\n", len(tests), mark); err != nil || len(tests) == 0 {
		return err
	}
	results, exit := goTest(ctx, step, slices.Concat(args, selection(tests)), out)
	if exit == nil {
		results = withMissing(step, tests, results)
	}
	return errors.Join(exit, keepResults(step+"+"+mark, results))
}

// chosenTests are the tests with a mark. If twelfth isn't empty, they are that part of them, and the invariants.
func chosenTests(mark, twelfth string) ([]markedTest, error) {
	tests, err := findMarks()
	tests = slices.DeleteFunc(tests, func(test markedTest) bool { return test.mark != mark })
	if err != nil || twelfth == "" {
		return tests, err
	}
	part, err := strconv.Atoi(twelfth)
	if err != nil || part < 1 || part > twelfths {
		return nil, fmt.Errorf("%s is %q, and must be a number from 1 to %d", twelfthVariable, twelfth, twelfths)
	}
	invariants, err := findInvariants()
	return slices.DeleteFunc(tests, func(test markedTest) bool { return test.twelfth() != part && !invariants[test.name] }), err
}

// withMissing adds a skip for each test that has no result, because the build has left out its file.
func withMissing(step string, tests []markedTest, results []result) []result {
	for _, test := range tests {
		if !slices.ContainsFunc(results, func(r result) bool { return r.Package == test.folder && r.Test == test.name }) {
			results = append(results, result{
				Step: step, Package: test.folder, Test: test.name, Outcome: skipped, Reason: "this build doesn't have its file",
			})
		}
	}
	return results
}

// goTest prints what go test prints without -v. The error is errRed when go test has failed.
func goTest(ctx context.Context, step string, args []string, out io.Writer) ([]result, error) {
	cmd := exec.CommandContext(ctx, "go", append([]string{"test", "-json"}, args...)...) //nolint:gosec // the arguments are the Makefile's
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	c := &collector{step: step, out: out, running: map[testID][]string{}}
	readErr := c.read(events)
	var exit *exec.ExitError
	if err := cmd.Wait(); errors.As(err, &exit) {
		return c.results, errRed
	} else if err != nil {
		return c.results, err
	}
	return c.results, readErr
}

// event is a line of `go test -json`: see `go doc test2json` and `go help buildjson`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

type testID struct{ pkg, test string }

// collector turns events into results. It holds back a test's output, and prints it if the test fails.
type collector struct {
	step    string
	out     io.Writer
	running map[testID][]string // the output so far; of a package where test is empty
	results []result
}

func (c *collector) read(events io.Reader) error {
	lines := bufio.NewReader(events)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) == nil {
			c.take(e)
		} else {
			c.print(string(line))
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (c *collector) take(e event) {
	id := testID{e.Package, e.Test}
	switch e.Action {
	case "build-output":
		c.print(e.Output)
	case "run":
		c.running[id] = nil
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			c.running[id] = append(c.running[id], e.Output)
		}
	case string(passed), string(failed), string(skipped):
		if e.Test == "" {
			c.endPackage(e)
		} else {
			c.endTest(id, outcome(e.Action), e.Elapsed)
		}
	}
}

func (c *collector) endTest(id testID, how outcome, seconds float64) {
	output := c.running[id]
	delete(c.running, id)
	r := result{Step: c.step, Package: folderOf(id.pkg), Test: id.test, Outcome: how, Seconds: seconds}
	if how == skipped {
		r.Reason = skipReason(output)
	}
	if strings.HasSuffix(r.Reason, slow.Reason) {
		return // It belongs to another run.
	}
	if how == failed {
		c.print(output...)
	}
	c.results = append(c.results, r)
}

// endPackage prints a package's line. After a panic or a timeout, the tests that were
// running or waiting have no end of their own: they count as failed.
func (c *collector) endPackage(e event) {
	own := testID{pkg: e.Package}
	output := c.running[own]
	delete(c.running, own)
	if outcome(e.Action) != failed {
		c.printVerdict(output)
		return
	}
	byName := func(a, b testID) int { return strings.Compare(a.test, b.test) }
	for _, id := range slices.SortedFunc(maps.Keys(c.running), byName) {
		if id.pkg == e.Package {
			c.endTest(id, failed, 0)
		}
	}
	c.print(output...)
	folder := folderOf(e.Package)
	if !slices.ContainsFunc(c.results, func(r result) bool { return r.Package == folder && r.Outcome == failed }) {
		c.results = append(c.results, result{Step: c.step, Package: folder, Outcome: failed})
	}
}

// printVerdict prints the line "ok" of a package that had tests to run.
func (c *collector) printVerdict(output []string) {
	for _, line := range output {
		if strings.HasPrefix(line, "ok ") && !strings.Contains(line, "[no tests to run]") {
			c.print(line)
		}
	}
}

func (c *collector) print(lines ...string) {
	_, _ = io.WriteString(c.out, strings.Join(lines, "")) // the results count, also when nobody reads
}

// skipReason is the last line that a test logged before "--- SKIP".
func skipReason(output []string) string {
	for _, line := range slices.Backward(output) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "--- SKIP") {
			return line
		}
	}
	return "it gave no reason"
}

// folderOf is a package's folder in the module.
func folderOf(importPath string) string {
	if importPath == module {
		return "."
	}
	return strings.TrimPrefix(importPath, module+"/")
}
