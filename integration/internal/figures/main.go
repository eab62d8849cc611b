// Figures compares what benchmarks have measured with their limits, for `make bench-check`.
//
//	figures [-write PAGE] PART… <OUTPUT
//
// OUTPUT has the format of `go test -bench`, so a benchmark gives a figure by testing.B.ReportMetric.
// The program prints a table, and fails if a figure of these parts is beyond its limit or wasn't measured.
// With -write it rewrites the tables of these parts in a page instead, for `make bench`.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

func main() {
	page := flag.String("write", "", "rewrite the tables in this `PAGE`")
	flag.Parse()
	if err := run(*page, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "figures:", err)
		os.Exit(1)
	}
}

func run(page string, chosen []string) error {
	for _, name := range chosen {
		if !slices.ContainsFunc(parts(), func(p part) bool { return p.name == name }) {
			return fmt.Errorf("there is no part %q", name)
		}
	}
	output, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	if page != "" {
		return writePage(page, chosen, parse(string(output)))
	}
	return check(os.Stdout, parts(), chosen, parse(string(output)))
}

// measurements has each reported value under its name.
type measurements map[string]float64

// parse finds the fields "VALUE NAME" that follow a tab.
func parse(output string) measurements {
	found := measurements{}
	for line := range strings.Lines(output) {
		for _, field := range strings.Split(line, "\t")[1:] {
			number, name, _ := strings.Cut(strings.TrimSpace(field), " ")
			if value, err := strconv.ParseFloat(number, 64); err == nil {
				found[name] = value
			}
		}
	}
	return found
}

// hasOtherSetUp reports whether the run has measured a figure of the same name before the "@".
func (m measurements) hasOtherSetUp(f figure) bool {
	common, _, _ := strings.Cut(f.name, "@")
	for name := range m {
		if strings.HasPrefix(name, common+"@") {
			return true
		}
	}
	return false
}

// check writes the table of the chosen parts, and names the parts that are left out.
func check(w io.Writer, all []part, chosen []string, measured measurements) error {
	var failed []string
	table, leftOut := "\nPART\tFIGURE\tMEASURED\tUSUAL\tLIMIT\tVERDICT\n", ""
	for _, p := range all {
		if !slices.Contains(chosen, p.name) {
			leftOut += p.leftOut()
			continue
		}
		rows, missed := p.judge(measured)
		table += rows
		failed = append(failed, missed...)
	}
	columns := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, err := io.WriteString(columns, table+leftOut)
	if len(failed) > 0 {
		err = errors.Join(err, fmt.Errorf("beyond the limit, or not measured: %s", strings.Join(failed, ", ")))
	}
	return errors.Join(err, columns.Flush())
}

func (p part) leftOut() string {
	if p.needs == "" {
		return fmt.Sprintf("Left out: PARTS=%s.\n", p.name)
	}
	return fmt.Sprintf("Left out: PARTS=%s, which needs %s.\n", p.name, p.needs)
}

// judge returns a row for each figure, and the names of the figures that fail.
func (p part) judge(measured measurements) (rows string, failed []string) {
	for _, f := range p.figures {
		value, isMeasured := measured[f.name]
		if !isMeasured && measured.hasOtherSetUp(f) {
			continue
		}
		shown, verdict := fmt.Sprintf("%.4g", value), "ok"
		switch {
		case !isMeasured:
			shown, verdict = "", "NOT MEASURED"
		case !f.allows(value):
			verdict = "BEYOND THE LIMIT"
		}
		if verdict != "ok" {
			failed = append(failed, f.name)
		}
		rows += strings.Join([]string{p.name, f.name, shown, f.usual, f.bound(), verdict}, "\t") + "\n"
	}
	return rows, failed
}

// numbers returns the usual value, or both ends of the usual range.
func (f figure) numbers() (all []float64) {
	for word := range strings.FieldsSeq(strings.ReplaceAll(f.usual, ",", "")) {
		if number, err := strconv.ParseFloat(word, 64); err == nil {
			all = append(all, number)
		}
	}
	return all
}

func (f figure) hasLowerBound() bool { return f.limit < slices.Min(f.numbers()) }

func (f figure) allows(value float64) bool {
	if f.hasLowerBound() {
		return value >= f.limit
	}
	return value <= f.limit
}

func (f figure) bound() string {
	if f.hasLowerBound() {
		return fmt.Sprint("≥ ", f.limit)
	}
	return fmt.Sprint("≤ ", f.limit)
}
