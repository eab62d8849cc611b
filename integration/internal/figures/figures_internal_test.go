package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestManualHasEachFigureWithinItsLimit(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "performance.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range parts() {
		_, tables, _, _ := cutPart(string(page), p.name)
		for _, f := range p.figures {
			_, rest, _ := strings.Cut(tables, "| "+f.what+" | ")
			cell, _, _ := strings.Cut(rest, "|")
			stated := figure{usual: cell}.numbers()
			isBeyond := func(value float64) bool { return !f.allows(value) && rounded(value) != rounded(f.limit) }
			if f.what != "" && (len(stated) == 0 || slices.ContainsFunc(stated, isBeyond)) {
				t.Errorf("%s is %q, and should be %s: run make bench PARTS=%s", f.name, cell, f.bound(), p.name)
			}
		}
	}
}

func TestRewriteReplacesOnlyThePartsTables(t *testing.T) {
	t.Parallel()
	p := part{name: "one", figures: []figure{
		{name: "time-ms", usual: "1 to 2 ms", limit: 3000, what: "a time"},
		{name: "old", usual: "1"},
		{name: "size@a", usual: "1", what: "size a"},
		{name: "size@b", usual: "1", limit: 1.1, what: "size b"},
	}}
	const before, after = "a\n<!-- make bench PARTS=one -->\n", "<!-- end -->\nb\n<!-- make bench PARTS=two -->\nc\n<!-- end -->\n"
	got, err := p.rewrite(before+"| a time | stale |\n| size a | 7 |\n"+after, measurements{"time-ms": 2912.3, "old": 1, "size@b": 0.01849}, "a machine")
	want := before + "\n| figure | value |\n|---|---|\n| a time | 2,900 ms |\n| size a | 7 |\n| size b | 0.018 |\n\nFrom `make bench PARTS=one`, on a machine.\n\n" + after
	if err != nil || got != want {
		t.Errorf("got %v and\n%s\nwant\n%s", err, got, want)
	}
	for _, bad := range []measurements{{"size@b": 1}, {"size@b": 1, "time-ms": 3001}} {
		if _, err := p.rewrite(before+after, bad, ""); err == nil {
			t.Errorf("%v is written, with a figure that is missing or beyond its limit", bad)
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
				t.Errorf("%s: the limit is %s for %s, want at most a half beyond that", f.name, f.bound(), f.usual)
			}
		}
	}
}

func TestCheckFailsBeyondALimitAndWithoutAMeasurement(t *testing.T) {
	t.Parallel()
	all := []part{
		{"one", "", []figure{
			{name: "time-ms", usual: "1,000 to 2,000 ms", limit: 2200},
			{name: "rate", usual: "8.7 to 10.3", limit: 8},
			{name: "size@old", usual: "15", limit: 16},
			{name: "size@new", usual: "7", limit: 8},
		}},
		{"two", "root", []figure{{name: "other", usual: "1", limit: 1.1}}},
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
	if err := run("", []string{"three"}); err == nil || !strings.Contains(err.Error(), "no part") {
		t.Error("an unknown part passes")
	}
}
