package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// slowestShown is how many of the slowest tests a report names.
const slowestShown = 20

// report is what a run ends with.
type report struct {
	runs    []stepRun
	results []result
	allowed []entry
	strict  bool // a skip that isn't listed fails
}

// reportOn prints the report on the results in a folder. The error is errRed when anything has failed.
func reportOn(folder string, strict bool, out io.Writer) error {
	r := report{strict: strict}
	var err error
	if r.runs, err = readStepRuns(folder); err != nil {
		return err
	}
	if r.results, err = readResults(folder); err != nil {
		return err
	}
	if r.allowed, err = readList(skipsFile); err != nil {
		return err
	}
	if _, err := io.WriteString(out, r.String()); err != nil {
		return err
	}
	if len(r.failures()) > 0 {
		return errRed
	}
	return nil
}

func (r report) String() string {
	failures, skips := r.failures(), r.skips()
	return section("Seconds of each step", r.stepTimes()) +
		section("Slowest tests", r.slowest()) +
		section("Skipped", skips) +
		section("Failed", failures) +
		fmt.Sprintf("\n%d passed, %d failed, %d skipped\n", len(r.with(passed)), len(failures), len(skips))
}

func section(title string, lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return "\n" + title + ":\n  " + strings.Join(lines, "\n  ") + "\n"
}

func (r report) with(how outcome) []result {
	return slices.DeleteFunc(slices.Clone(r.results), func(x result) bool { return x.Outcome != how })
}

func (r report) isListed(skip result) bool {
	return slices.ContainsFunc(r.allowed, func(e entry) bool { return e.covers(skip) })
}

func (r report) stepTimes() []string {
	var lines []string
	for _, run := range r.runs {
		lines = append(lines, fmt.Sprintf("%6d  %s", run.seconds, run.name))
	}
	return lines
}

func (r report) slowest() []string {
	all := slices.Clone(r.results)
	slices.SortStableFunc(all, func(a, b result) int { return cmp.Compare(b.Seconds, a.Seconds) })
	var lines []string
	for _, x := range all[:min(len(all), slowestShown)] {
		lines = append(lines, fmt.Sprintf("%6.1f  %s", x.Seconds, x))
	}
	return lines
}

// skips are the skipped tests that don't count as failures.
func (r report) skips() []string {
	var lines []string
	for _, x := range r.with(skipped) {
		if !r.strict || r.isListed(x) {
			lines = append(lines, fmt.Sprintf("%s (%s)", x, x.Reason))
		}
	}
	return lines
}

// failures are the failed tests, the skips that aren't allowed, and the steps that failed
// without a failed test, as a linter does.
func (r report) failures() []string {
	var lines []string
	explained := map[string]bool{}
	for _, x := range r.with(failed) {
		lines = append(lines, x.String())
		explained[x.Step] = true
	}
	for _, x := range r.with(skipped) {
		if r.strict && !r.isListed(x) {
			lines = append(lines, fmt.Sprintf("%s was skipped (%s): give it what it needs, or list it in %s", x, x.Reason, skipsFile))
		}
	}
	for _, run := range r.runs {
		if run.failed && !explained[run.name] {
			lines = append(lines, fmt.Sprintf("%s: see above, under \"== %s\"; `make %s` repeats it", run.name, run.name, run.name))
		}
	}
	return lines
}
