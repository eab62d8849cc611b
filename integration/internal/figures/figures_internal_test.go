package main

import (
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestManualHasOnlyRowsThatARunWrites(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "performance.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range parts() {
		_, tables, _, found := cutPart(string(page), p.name)
		if !found {
			t.Errorf("the manual has no place for the part %s", p.name)
		}
		titles := map[string]bool{"---": true}
		for _, table := range p.tables {
			titles[table.corner] = true
			for _, r := range table.rows {
				titles[r.title] = true
			}
		}
		for line := range strings.Lines(tables) {
			if cells := strings.Split(line, "|"); len(cells) > 1 && !titles[strings.TrimSpace(cells[1])] {
				t.Errorf("make bench PARTS=%s would drop the row %s", p.name, line)
			}
		}
	}
}

func TestTablesSayWhatIsLeftOut(t *testing.T) {
	t.Parallel()
	p := part{name: "one", tables: []table{
		{"time", systems("ours", "Ray", "theirs"), workloads("t", seconds, "small", "large")},
		list(row{"wait", "a wait", "s"}, row{"size", "a size", "MiB"}, row{"rate", "a rate", ""}, row{"odd", "a ratio", ""}),
		list(row{"root", "as root", ""}),
	}}
	got, _ := p.render(measurements{
		"t/small/ours": 0.0001149, "t/small/theirs": 0.00052, "t/large/ours": 0.0191, "wait": math.Inf(1), "rate": 45321, "odd": math.NaN(),
	}, "a machine")
	const want = `
| time | ours | theirs |
|---|---|---|
| small | 110 µs | 520 µs |
| large | 19 ms |  |

| figure | value |
|---|---|
| a wait | none within the wait |
| a rate | 45,000 |
| a ratio | left out |

From one run of ` + "`make bench PARTS=one`, on a machine. Left out: Ray; a size; as root.\n\n"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestRunWritesAnyValueAndKeepsThePartsThatItHasNotMeasured(t *testing.T) {
	t.Parallel()
	const before, after = "a\n<!-- make bench PARTS=mixed -->\n", "<!-- end -->\nb\n<!-- make bench PARTS=failover -->\nkept\n<!-- end -->\n"
	o := options{page: filepath.Join(t.TempDir(), "page.md"), machine: "a machine", namesOfParts: []string{"mixed", "failover"}}
	if err := os.WriteFile(o.page, []byte(before+"stale\n"+after), 0o600); err != nil {
		t.Fatal(err)
	}
	var printed strings.Builder
	if err := run(o, strings.NewReader("BenchmarkMixed\t1\t7 mixed-failed\n"), &printed); err != nil {
		t.Fatal(err)
	}
	written, err := os.ReadFile(o.page)
	page := string(written)
	if err != nil || !strings.HasPrefix(page, before) || !strings.HasSuffix(page, after) || strings.Contains(page, "stale") || !strings.Contains(page, "| failed calls | 7 |") {
		t.Errorf("%v, and the page is\n%s", err, page)
	}
	for _, want := range []string{"Left out: PARTS=failover", "mixed-failed: 7, and may be at most 0: BEYOND"} {
		if !strings.Contains(printed.String(), want) {
			t.Errorf("%q is missing in\n%s", want, &printed)
		}
	}
	if err := run(options{namesOfParts: []string{"other"}}, strings.NewReader(""), io.Discard); err == nil {
		t.Error("an unknown part passes")
	}
}

func TestCheckOfGrowthFailsBeyondABoundAndWithoutAnyFigure(t *testing.T) {
	t.Parallel()
	for metrics, want := range map[string]string{
		"2 backlog-find@SQLite\t 0.5 backlog-rate@SQLite":   "",
		"2.1 backlog-find@SQLite\t 0.4 backlog-rate@SQLite": "beyond the bound on growth: backlog-find@SQLite, backlog-rate@SQLite",
		"NaN backlog-memory@PostgreSQL":                     "beyond the bound on growth: backlog-memory@PostgreSQL",
		"1 other":                                           "no figure with a bound on growth was measured",
	} {
		got, output := "", strings.NewReader("BenchmarkAll-2 \t 1\t 5 ns/op\t "+metrics+"\nPASS\n")
		if err := run(options{holdsGrowth: true, namesOfParts: []string{"backlog"}}, output, io.Discard); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q ends with %q, want %q", metrics, got, want)
		}
	}
}

func TestEveryProcessorHasAName(t *testing.T) {
	t.Parallel()
	for cpuinfo, want := range map[string]string{
		"model\t\t: 85\nmodel name\t: Intel(R) Xeon(R)  CPU @ 2.00GHz\n": "Intel Xeon CPU @ 2.00GHz",
		"CPU implementer\t: 0x41\nCPU part\t: 0xd0c\n":                   runtime.GOARCH + ", implementer 0x41, part 0xd0c",
		"": runtime.GOARCH,
	} {
		if got := processor(cpuinfo); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
