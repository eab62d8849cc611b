package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// table describes one table of docs/performance.md. Each cell shows the measured figure named row.name + column.name.
type table struct {
	corner  string
	columns []column
	rows    []row
}

type column struct{ name, title string }

type row struct{ name, title, unit string }

// seconds is the unit of a row whose values are measured in seconds, and shown in µs or ms.
const seconds = "seconds"

// list returns a table with one value in each row.
func list(rows ...row) table { return table{"figure", []column{{"", "value"}}, rows} }

// systems returns a column for each system in titles, for figures whose names have the form ROW/SYSTEM.
func systems(titles ...string) (all []column) {
	for _, title := range titles {
		all = append(all, column{"/" + title, title})
	}
	return all
}

// workloads returns a row for each workload in titles, for the figures that integration/bench reports as
// QUANTITY/WORKLOAD/SYSTEM.
func workloads(quantity, unit string, titles ...string) (all []row) {
	for _, title := range titles {
		all = append(all, row{quantity + "/" + title, title, unit})
	}
	return all
}

// render returns the part's tables as Markdown, followed by a line that names the command, the machine, and the rows and
// columns that weren't measured.
func (p part) render(measured measurements, machine string) (text string, hasFigures bool) {
	var tables, leftOut []string
	for _, t := range p.tables {
		kept, missing := t.narrow(measured)
		for _, title := range missing {
			if !slices.Contains(leftOut, title) {
				leftOut = append(leftOut, title)
			}
		}
		if len(kept.rows) > 0 {
			tables = append(tables, kept.render(measured))
		}
	}
	origin := fmt.Sprintf("From one run of `make bench PARTS=%s`, on %s.", p.name, machine)
	if len(leftOut) > 0 {
		origin += " Left out: " + strings.Join(leftOut, "; ") + "."
	}
	return strings.Join(tables, "") + "\n" + origin + "\n\n", len(tables) > 0
}

// narrow returns the table without the rows and columns that have no measured value, and the titles of those it has
// dropped.
func (t table) narrow(measured measurements) (kept table, missing []string) {
	has := func(r row, c column) bool {
		_, isMeasured := measured[r.name+c.name]
		return isMeasured
	}
	kept.corner = t.corner
	for _, r := range t.rows {
		if slices.ContainsFunc(t.columns, func(c column) bool { return has(r, c) }) {
			kept.rows = append(kept.rows, r)
		} else {
			missing = append(missing, r.title)
		}
	}
	for _, c := range t.columns {
		if slices.ContainsFunc(t.rows, func(r row) bool { return has(r, c) }) {
			kept.columns = append(kept.columns, c)
		} else if len(kept.rows) > 0 {
			missing = append(missing, c.title)
		}
	}
	return kept, missing
}

func (t table) render(measured measurements) string {
	titles := []string{t.corner}
	for _, c := range t.columns {
		titles = append(titles, c.title)
	}
	lines := []string{"\n", line(titles), strings.Repeat("|---", len(titles)) + "|\n"}
	for _, r := range t.rows {
		cells := []string{r.title}
		for _, c := range t.columns {
			cell := ""
			if value, isMeasured := measured[r.name+c.name]; isMeasured {
				cell = show(value, r.unit)
			}
			cells = append(cells, cell)
		}
		lines = append(lines, line(cells))
	}
	return strings.Join(lines, "")
}

func line(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// show formats a value with its unit. An infinite time means that the benchmark gave up waiting.
func show(value float64, unit string) string {
	switch {
	case math.IsInf(value, 1) && unit == "s":
		return "none within the wait"
	case math.IsInf(value, 0) || math.IsNaN(value):
		return "left out"
	case unit == seconds && value < 1e-3:
		return rounded(value*1e6) + " µs"
	case unit == seconds:
		return rounded(value*1e3) + " ms"
	}
	return strings.TrimSpace(rounded(value) + " " + unit)
}

// rounded formats a value with two significant digits, since a third digit would be noise.
func rounded(value float64) string {
	short, _ := strconv.ParseFloat(fmt.Sprintf("%.2g", value), 64) // parsing the output of Sprintf can't fail
	if short >= 1000 {
		return fmt.Sprintf("%d,%03d", int(short)/1000, int(short)%1000)
	}
	return strconv.FormatFloat(short, 'f', -1, 64)
}
