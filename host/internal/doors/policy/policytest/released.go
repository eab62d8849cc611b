// Package policytest reads released.txt, a table of how each released API operation is treated: who may call it, whether
// it's audited, and so on. The tests of packages that act on a policy compare their behaviour with this table.
package policytest

import (
	_ "embed" // for released.txt
	"regexp"
	"strings"
	"testing"
)

//go:embed released.txt
var released string

// None is the text of a cell in released.txt that means "no" or "nothing".
const None = "-"

// Row is one operation's line in released.txt. It maps each column's name to the text of the cell.
type Row map[string]string

// Rows parses released.txt, and returns one Row for each operation.
func Rows() (rows []Row) {
	gap := regexp.MustCompile(` {2,}`)
	var columns []string
	for line := range strings.Lines(released) {
		cells := gap.Split(strings.TrimSpace(line), -1)
		switch {
		case cells[0] == "method":
			columns = cells
		case strings.HasPrefix(line, "/"):
			row := Row{}
			for i, name := range columns {
				row[name] = cells[i]
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// Check calls got with the method of each operation in released.txt. It fails the test if the result differs from the
// operation's cell in the given column.
func Check(t *testing.T, column string, got func(method string) string) {
	t.Helper()
	rows := Rows()
	if len(rows) == 0 {
		t.Fatal("the record has no rows")
	}
	for _, row := range rows {
		if cell := got(row["method"]); cell != row[column] {
			t.Errorf("%s: %s is %q, and was released as %q", row["method"], column, cell, row[column])
		}
	}
}

// CheckFlag works like Check for a yes-or-no column: it expects the cell "yes" if got returns true, and None otherwise.
func CheckFlag(t *testing.T, column string, got func(method string) bool) {
	t.Helper()
	Check(t, column, func(method string) string {
		if got(method) {
			return "yes"
		}
		return None
	})
}
