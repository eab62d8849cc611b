package output

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/names"
)

// Clip shortens text for a message.
func Clip(text string) string { return ClipTo(text, 60) }

// ClipTo shortens text to at most that many characters.
func ClipTo(text string, most int) string {
	if utf8.RuneCountInString(text) <= most {
		return text
	}
	return string([]rune(text)[:most]) + "…"
}

// Count is "1 process" or "2 processes".
func Count(n int, noun, plural string) string {
	if n != 1 {
		noun += plural
	}
	return strconv.Itoa(n) + " " + noun
}

// Clean replaces control characters, and those that change the order of the text around them, so
// that text from a tool can't drive the reader's terminal. Newlines and tabs stay.
func Clean(text string) string { return names.Shown(text) }

// Table writes rows in aligned columns; the first row is the heading.
func Table(w io.Writer, rows [][]string) error {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		for i := range row {
			row[i] = Cell(row[i])
		}
		if _, err := fmt.Fprintln(tw, strings.Join(row, "\t")); err != nil {
			return err
		}
	}
	return tw.Flush()
}

// Cell makes text fit a table: one line, nothing that drives a terminal, a dash
// for an empty text.
func Cell(text string) string {
	text = strings.NewReplacer("\n", " ", "\t", " ").Replace(Clean(text))
	if text == "" {
		return "-"
	}
	return text
}

// Summary is the first sentence of a description, for a table.
func Summary(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return Clip(line)
}
