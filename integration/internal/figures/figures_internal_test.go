package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestManualStatesEachFigureAsTheTableDoes(t *testing.T) {
	t.Parallel()
	for _, p := range parts() {
		for _, f := range p.figures {
			page, err := os.ReadFile(filepath.Join("..", "..", "..", f.page))
			if err != nil {
				t.Fatal(err)
			}
			value := regexp.MustCompile(`(^| )` + regexp.QuoteMeta(f.stated) + `[.,;]?( |$)`)
			states := func(line string) bool { return strings.Contains(line, f.near) && value.MatchString(line) }
			if !slices.ContainsFunc(strings.Split(string(page), "\n"), states) {
				t.Errorf("%s: no line of %s has %q and %q", f.name, f.page, f.near, f.stated)
			}
		}
	}
}

func TestEachLimitIsNearItsFigure(t *testing.T) {
	t.Parallel()
	for _, p := range parts() {
		for _, f := range p.figures {
			room := f.limit / slices.Max(f.numbers())
			if f.hasLowerBound() {
				room = slices.Min(f.numbers()) / f.limit
			}
			if room < 1 || room > 1.5 {
				t.Errorf("%s: the limit is %s for %s, want at most a half beyond that", f.name, f.bound(), f.stated)
			}
		}
	}
}

func TestCheckFailsBeyondALimitAndWithoutAMeasurement(t *testing.T) {
	t.Parallel()
	all := []part{
		{"one", "", []figure{
			{name: "time-ms", stated: "1,000 to 2,000 ms", limit: 2200},
			{name: "rate", stated: "8.7 to 10.3", limit: 8},
			{name: "size@old", stated: "15", limit: 16},
			{name: "size@new", stated: "7", limit: 8},
		}},
		{"two", "root", []figure{{name: "other", stated: "1", limit: 1.1}}},
	}
	for metrics, want := range map[string]string{
		"2200 time-ms\t  8.000 rate\t 16 size@old": "",
		"2201 time-ms\t 8 rate\t 8 size@new":       "time-ms",
		"1 time-ms\t 7.9 rate\t 9 size@new":        "rate, size@new",
		"NaN time-ms\t NaN rate\t 7 size@new":      "time-ms, rate",
		"1 time-ms":                                "rate, size@old, size@new",
	} {
		var table strings.Builder
		got := ""
		if err := check(&table, all, []string{"one"}, parse("BenchmarkAll-2 \t 1\t 5 ns/op\t "+metrics+"\nPASS\n")); err != nil {
			_, got, _ = strings.Cut(err.Error(), ": ")
		}
		if got != want || !strings.Contains(table.String(), "Left out: PARTS=two, which needs root.") {
			t.Errorf("%q fails for %q, want %q:\n%s", metrics, got, want, &table)
		}
	}
	if check(&strings.Builder{}, all, []string{"three"}, nil) == nil {
		t.Error("an unknown part passes")
	}
}
