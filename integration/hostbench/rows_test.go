//go:build integration && linux

package hostbench_test

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
)

// BenchmarkWorkersDictsForAModel compares a worker's time for a declared result with that of pydantic alone.
func BenchmarkWorkersDictsForAModel(b *testing.B) {
	printed, err := exec.CommandContext(b.Context(), program.Python(b), "testdata/rows.py").CombinedOutput()
	if err != nil {
		b.Fatalf("%v: %s", err, printed)
	}
	ratio, err := strconv.ParseFloat(strings.TrimSpace(string(printed)), 64)
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(ratio, "dicts-to-pydantic")
}
