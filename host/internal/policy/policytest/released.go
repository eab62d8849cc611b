// Package policytest has the record of how the released operations are treated, for the tests of the packages that
// act on a policy.
package policytest

import (
	_ "embed" // for the record
	"regexp"
	"strings"
	"testing"
)

//go:embed released.txt
var released string

// None is the cell for "no" and for "nothing".
const None = "-"

// Row is one operation's cells, by the names of their columns.
type Row map[string]string

// Rows returns the record's rows.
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

// Check fails the test for each operation whose cell in a column isn't what got returns for its method.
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

// CheckFlag is Check for a column of yes and no.
func CheckFlag(t *testing.T, column string, got func(method string) bool) {
	t.Helper()
	Check(t, column, func(method string) string {
		if got(method) {
			return "yes"
		}
		return None
	})
}
