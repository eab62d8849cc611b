package top

import (
	"fmt"
	"math"
	"slices"

	"github.com/snakepit-go/snakepit/internal/output"
)

// chartLength is how many samples a chart shows on a terminal that is wide enough.
const chartLength = 300

// chartLines draws the charts one below the other, with a column for each sample.
func (v *view) chartLines(width, height int) (lines []string) {
	if len(v.rate) == 0 {
		return []string{"the charts begin with the second look"}
	}
	all := []struct {
		title  string
		values []float64
		text   func(float64) string
	}{
		{"calls/s", v.rate, rateText},
		{"errors/s", v.errors, rateText},
		{"run p99", v.p99, output.Span},
		{"queued", v.queued, func(n float64) string { return fmt.Sprintf("%.0f", n) }},
		{"memory", v.memory, func(n float64) string { return output.Bytes(uint64(n)) }},
	}
	for _, c := range all {
		shown := tail(c.values, max(width, 1))
		lines = append(lines, fmt.Sprintf("%-8s  now %s, at most %s", c.title, c.text(shown[len(shown)-1]), c.text(slices.Max(shown))))
		lines = append(lines, bars(shown, max(height/len(all)-1, 1), v.ascii)...)
	}
	return lines
}

// bars draws values from zero to the highest, top row first. Any value above zero shows.
func bars(values []float64, rows int, ascii bool) (lines []string) {
	steps := []rune(" ▁▂▃▄▅▆▇█")
	if ascii {
		steps = []rune(" .:#")
	}
	full := len(steps) - 1
	top := max(slices.Max(values), math.SmallestNonzeroFloat64)
	for row := rows - 1; row >= 0; row-- {
		cells := make([]rune, len(values))
		for i, x := range values {
			height := int(math.Ceil(x / top * float64(rows*full))) // of the whole bar, in steps
			inRow := min(max(height-row*full, 0), full)
			cells[i] = steps[inRow]
		}
		lines = append(lines, string(cells))
	}
	return lines
}
