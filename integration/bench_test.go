//go:build integration && linux

package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestBenchMeasuresAToolAndCountsItsFailures(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p, adapter := newPlace(t), filepath.Join(t.TempDir(), "tools.py")
	const source = `
import itertools, time
from snakepit import tool

calls = itertools.count(1)

@tool
def nap(seconds: float, good: int = 1000) -> None:
    print("noise")
    time.sleep(seconds)
    assert next(calls) <= good
`
	if err := os.WriteFile(adapter, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	python := "--set=python=" + program.Python(t)
	text := p.run(t, "bench", python, adapter, "nap", "--seconds", "0", "--callers", "2", "-n", "20")
	if text.code != 0 || !strings.Contains(text.stdout, "nap: 20 calls in") || !strings.Contains(text.stdout, "█") || text.stderr != "" {
		t.Errorf("%+v", text)
	}
	failing := p.run(t, "bench", python, adapter, "nap", "seconds=0.002", "good=11", "-n", "15", "-o", "json")
	got := decode[struct {
		Calls, Failed int
		P50           float64 `json:"p50_seconds"`
	}](t, failing.stdout)
	if failing.code == 0 || got.Calls != 10 || got.Failed != 5 || got.P50 < 0.002 || !strings.Contains(failing.stderr, "AssertionError") {
		t.Errorf("%+v", failing)
	}
	if wrong := p.run(t, "bench", python, adapter, "nap"); wrong.code == 0 || wrong.stdout != "" || !strings.Contains(wrong.stderr, "seconds") {
		t.Errorf("%+v", wrong)
	}
}
