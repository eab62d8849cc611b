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
	"strings"
)

const module = "github.com/snakepit-go/snakepit"

// runSlice runs go test for the tests of a slice, and keeps their results.
func runSlice(ctx context.Context, slice string, args []string, out io.Writer) error {
	listed, err := readList(slicesFile)
	if err != nil {
		return err
	}
	results, exit := goTest(ctx, slice, slices.Concat(selection(listed, slice), args), out)
	if folder := os.Getenv(resultsVariable); folder != "" {
		if err := writeResults(folder, slice, results); err != nil {
			return err
		}
	}
	if exit != nil {
		return exit
	}
	return checkRan(listed, slice, results)
}

// goTest prints what go test prints without -v. The error is errRed when go test has failed.
func goTest(ctx context.Context, slice string, args []string, out io.Writer) ([]result, error) {
	cmd := exec.CommandContext(ctx, "go", append([]string{"test", "-json"}, args...)...) //nolint:gosec // the arguments are the Makefile's
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	c := &collector{slice: slice, out: out, running: map[testID][]string{}}
	readErr := c.read(events)
	var exit *exec.ExitError
	if err := cmd.Wait(); errors.As(err, &exit) {
		return c.results, errRed
	} else if err != nil {
		return c.results, err
	}
	return c.results, readErr
}

// checkRan fails when a test that is listed for a slice isn't in the slice's packages.
// No other slice would run it.
func checkRan(listed []entry, slice string, results []result) error {
	if len(results) == 0 {
		return fmt.Errorf("the slice %s ran no test", slice)
	}
	for _, e := range listed {
		ran := slices.ContainsFunc(results, func(r result) bool { return r.Test == e.test })
		if e.group == slice && !ran {
			return fmt.Errorf("%s lists %s, which isn't in the packages of the slice %s: correct that line, or the Makefile", slicesFile, e.test, slice)
		}
	}
	return nil
}

// event is a line of `go test -json`: see `go doc test2json` and `go help buildjson`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

type testID struct{ pkg, test string }

// collector turns events into results. It holds back a test's output, and prints it if the test fails.
type collector struct {
	slice   string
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
	r := result{Slice: c.slice, Package: folderOf(id.pkg), Test: id.test, Outcome: how, Seconds: seconds}
	if how == skipped {
		r.Reason = skipReason(output)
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
		c.results = append(c.results, result{Slice: c.slice, Package: folder, Outcome: failed})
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
