//go:build integration && linux

package interpreter_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/integration/program"
)

const (
	firstCell = "import numpy as np, pandas as pd; n = 0; int(pd.Series([1, 2]).sum())"
	smallCell = "n += 1; n"
	pause     = 200 * time.Millisecond
	rounds    = 21
	gib       = 1 << 30
)

// BenchmarkInterpreterStart compares a new session and a small cell with the same cells in a new ipykernel.
func BenchmarkInterpreterStart(b *testing.B) {
	h := newHost(b)
	var first, small []time.Duration
	for i := range program.Shrunk(rounds) {
		h.usageAtRest() // A worker waits for the session.
		id := fmt.Sprint("new-", i)
		first = append(first, h.timed(id, firstCell))
		<-time.After(pause)
		small = append(small, h.timed(id, smallCell))
		h.must(h.CloseSession(b.Context(), id))
	}
	theirFirst, theirSmall := h.timesOfJupyter()
	b.ReportMetric(program.Median(first).Seconds()/program.Median(theirFirst).Seconds(), "first-cell")
	b.ReportMetric(program.Median(small).Seconds()/program.Median(theirSmall).Seconds(), "small-cell")
	b.Logf("the first answer takes %s, and a small cell %s", program.Median(first), program.Median(small))
}

// timesOfJupyter returns the times of firstCell with the start of its kernel, and of smallCell.
func (h *host) timesOfJupyter() (first, small []time.Duration) {
	h.tb.Helper()
	cmd := exec.CommandContext(h.tb.Context(), program.Python(h.tb), "testdata/time_jupyter.py", strconv.Itoa(program.Shrunk(5)), firstCell, smallCell)
	cmd.Env, cmd.Stderr = append(os.Environ(), "HOME="+h.tb.TempDir()), os.Stderr
	printed, err := cmd.Output()
	h.must(err)
	var times struct{ First, Small []time.Duration }
	h.must(json.Unmarshal(printed, &times))
	return times.First, times.Small
}

// BenchmarkInterpreterDurable compares a small cell, whose answer waits for its checkpoint, with one whose answer doesn't.
// Beside a large frame, it compares that cell with one pass of the hash that finds changes.
func BenchmarkInterpreterDurable(b *testing.B) {
	const onePass = "began = time.perf_counter_ns(); xxhash.xxh3_128_digest(df.values.T); time.perf_counter_ns() - began"
	size := program.Shrunk(gib)
	program.NeedMemory(b, int64(3*size))
	durable, async := newHost(b), newHost(b, "session_durability=async")
	durable.run("small", firstCell)
	async.run("small", firstCell)
	durable.run("large", firstCell+fmt.Sprintf(`
import time, xxhash
df = pd.DataFrame(np.random.default_rng(1).random((8, %d)).T, copy=False)`, size/64))
	var small, unsaved, large, passes []time.Duration
	for range program.Shrunk(5) {
		small = append(small, durable.timesOfSmallCells("small")...)
		unsaved = append(unsaved, async.timesOfSmallCells("small")...)
		large = append(large, durable.timesOfSmallCells("large")...)
		pass, err := strconv.ParseInt(durable.run("large", onePass).Value, 10, 64)
		durable.must(err)
		passes = append(passes, time.Duration(pass))
	}
	b.ReportMetric(program.Median(small).Seconds()/program.Median(unsaved).Seconds(), "durable-cell")
	b.ReportMetric(program.Median(large).Seconds()/program.Median(passes).Seconds(), "durable-cell-beside-frame")
	b.Logf("a small cell takes %s, with async %s, and beside the frame %s; one pass takes %s",
		program.Median(small), program.Median(unsaved), program.Median(large), program.Median(passes))
}

// timesOfSmallCells runs cells without a pause, so each also waits for what the one before it has left to do.
func (h *host) timesOfSmallCells(id string) (times []time.Duration) {
	h.tb.Helper()
	h.run(id, smallCell)
	for range 9 {
		times = append(times, h.timed(id, smallCell))
	}
	return times
}

// BenchmarkInterpreterRollback times a cell's death until the answer of the next cell, which reads the data.
func BenchmarkInterpreterRollback(b *testing.B) {
	h := newHost(b, "checkpoint_interval=1h")
	size := program.Shrunk(gib)
	program.NeedMemory(b, int64(3*size))
	h.run("large", fmt.Sprintf("import ctypes, time, numpy as np, pandas as pd\ndf = pd.DataFrame(np.ones((%d, 8)), copy=False)", size/64))
	var times []time.Duration
	for range program.Shrunk(rounds) {
		<-time.After(pause)
		crashed := h.crash("large", "df.iloc[0, 0] = 9; print(time.time_ns(), end=''); ctypes.string_at(0)")
		h.wantTrue("large", "bool(df.iloc[0, 0] == 1)")
		died, err := strconv.ParseInt(crashed.Stdout, 10, 64)
		h.must(err)
		times = append(times, time.Since(time.Unix(0, died)))
		if crashed.State != interpreter.RolledBack {
			b.Errorf("the crash: %+v", crashed)
		}
	}
	b.ReportMetric(program.Median(times).Seconds()*1000, "rollback-ms")
}

// BenchmarkInterpreterLive measures the host with all its processes, once each session has a checkpoint.
func BenchmarkInterpreterLive(b *testing.B) {
	h := newHost(b, "max_session_workers_per_token=512")
	count := program.Shrunk(500)
	version, roomOfASession := "later", 20<<20
	if h.run("version", "import sys; sys.version_info < (3, 12)").Value == "True" {
		version, roomOfASession = "3.11", 43<<20
	}
	h.must(h.CloseSession(b.Context(), "version"))
	program.NeedMemory(b, int64(count*roomOfASession))
	h.usageAtRest()
	before, _ := h.proportionalBytes()
	h.each(count, func(i int) error {
		_, err := h.session(fmt.Sprint("live-", i)).Run(b.Context(), firstCell+"\ndf = pd.DataFrame({'n': range(1000)}); df.describe()")
		return err
	})
	for i := range count {
		h.await("a checkpoint", func() bool {
			details, err := h.SessionDetails(b.Context(), fmt.Sprint("live-", i))
			h.must(err)
			return details.GetStatus().GetMemory().GetCheckpointAt() != nil
		})
	}
	pss, tables := h.proportionalBytes()
	b.Logf("%.1f MiB each; page tables take a further %.1f MiB each", float64(pss-before)/float64(count<<20), float64(tables)/float64(count<<20))
	b.ReportMetric(float64(pss)/gib, "live-GiB@"+version)
}

func (h *host) timed(id, code string) time.Duration {
	h.tb.Helper()
	began := time.Now()
	h.run(id, code)
	return time.Since(began)
}
