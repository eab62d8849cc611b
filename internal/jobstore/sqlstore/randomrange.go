package sqlstore

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// cronField has the values of one field of a cron line.
type cronField struct {
	first, last int
	names       string // of the values from first on
}

func cronFields() []cronField {
	return []cronField{{0, 59, ""}, {0, 23, ""}, {1, 31, ""}, {1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"}, {0, 7, "sun mon tue wed thu fri sat"}}
}

// pickRandomValues replaces each of cronie's ranges such as 10~20 by one of its values. It returns "" for a line without
// one, and leaves a wrong range for the parser to refuse.
func pickRandomValues(line string) string {
	fields := strings.Fields(line)
	if !strings.Contains(line, "~") || len(fields) != len(cronFields()) {
		return ""
	}
	for i, field := range cronFields() {
		parts := strings.Split(fields[i], ",")
		for n, part := range parts {
			parts[n] = field.pick(part)
		}
		fields[i] = strings.Join(parts, ",")
	}
	return strings.Join(fields, " ")
}

func (f cronField) pick(part string) string {
	from, to, isRandom := strings.Cut(part, "~")
	low, high := f.valueOf(cmp.Or(from, strconv.Itoa(f.first))), f.valueOf(cmp.Or(to, strconv.Itoa(f.last)))
	if !isRandom || low < f.first || high < low || high > f.last {
		return part
	}
	return strconv.Itoa(low + rand.N(high-low+1)) //nolint:gosec // It spreads the load.
}

// valueOf is below first for a text that is no value.
func (f cronField) valueOf(text string) int {
	if value, err := strconv.Atoi(text); err == nil {
		return value
	}
	return f.first + slices.Index(strings.Fields(f.names), strings.ToLower(text))
}
