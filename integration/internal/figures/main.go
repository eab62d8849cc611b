// Figures turns the output of benchmarks into the tables of docs/performance.md, for `make bench`.
//
//	figures [-write PAGE] [-growth] PART… <OUTPUT
//
// OUTPUT has the format of `go test -bench`, so a benchmark can report a figure with testing.B.ReportMetric. The program
// prints the tables of each PART, and whether its figures are within their bounds on growth. With -write it also puts the
// tables into the file PAGE. A figure beyond its bound makes the program fail only with -growth, which `make bench-growth`
// passes.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
)

type options struct {
	page         string // the file to write the tables into; empty: the tables are only printed
	holdsGrowth  bool
	machine      string
	namesOfParts []string
}

func main() {
	o := options{machine: machine()}
	flag.StringVar(&o.page, "write", "", "rewrite the tables in this `PAGE`")
	flag.BoolVar(&o.holdsGrowth, "growth", false, "fail if a figure is beyond its bound on growth")
	flag.Parse()
	o.namesOfParts = flag.Args()
	if err := run(o, os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "figures:", err)
		os.Exit(1)
	}
}

func run(o options, in io.Reader, out io.Writer) error {
	output, err := io.ReadAll(in)
	if err != nil {
		return err
	}
	measured, all := parse(string(output)), parts()
	var bounds []bound
	for _, name := range o.namesOfParts {
		i := slices.IndexFunc(all, func(p part) bool { return p.name == name })
		if i < 0 {
			return fmt.Errorf("there is no part %q", name)
		}
		if err := report(o, all[i], measured, out); err != nil {
			return err
		}
		bounds = append(bounds, all[i].bounds...)
	}
	lines, broken := judge(bounds, measured)
	if _, err := io.WriteString(out, lines); err != nil || !o.holdsGrowth {
		return err
	}
	return broken
}

// report prints a part's tables, and writes them into o.page if that is set. If none of the part's figures was measured,
// the page stays unchanged.
func report(o options, p part, measured measurements, out io.Writer) error {
	tables, hasFigures := p.render(measured, o.machine)
	if !hasFigures {
		_, err := fmt.Fprintf(out, "Left out: PARTS=%s, of which nothing was measured here. Its tables stay as they are.\n", p.name)
		return err
	}
	if _, err := io.WriteString(out, tables); err != nil || o.page == "" {
		return err
	}
	return rewrite(o.page, p.name, tables)
}

// measurements maps the name of each figure that the benchmarks have reported to its value.
type measurements map[string]float64

// parse returns the figures in the output of benchmarks. A figure is a field of the form "VALUE NAME" after a tab.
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
