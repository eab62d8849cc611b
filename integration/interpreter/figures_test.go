//go:build integration && linux

package interpreter_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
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
	for i := range shrunk(rounds) {
		h.usageAtRest() // A worker waits for the session.
		id := fmt.Sprint("new-", i)
		first = append(first, h.timed(id, firstCell))
		<-time.After(pause)
		small = append(small, h.timed(id, smallCell))
		h.must(h.CloseSession(b.Context(), id))
	}
	theirFirst, theirSmall := h.timesOfJupyter()
	showTimes("a new session's first answer with pandas", first, median(theirFirst)/20, "a new ipykernel's: "+short(median(theirFirst)))
	showTimes("a small cell after a pause", small, median(theirSmall), "the limit is ipykernel's")
}

// timesOfJupyter returns the times of firstCell with the start of its kernel, and of smallCell.
func (h *host) timesOfJupyter() (first, small []time.Duration) {
	h.tb.Helper()
	cmd := exec.CommandContext(h.tb.Context(), program.Python(h.tb), "testdata/time_jupyter.py", strconv.Itoa(shrunk(5)), firstCell, smallCell)
	cmd.Env, cmd.Stderr = append(os.Environ(), "HOME="+h.tb.TempDir()), os.Stderr
	printed, err := cmd.Output()
	h.must(err)
	var times struct{ First, Small []time.Duration }
	h.must(json.Unmarshal(printed, &times))
	return times.First, times.Small
}

// BenchmarkInterpreterRollback times a cell's death until the answer of the next cell, which reads the data.
func BenchmarkInterpreterRollback(b *testing.B) {
	h := newHost(b, "checkpoint_interval=1h")
	size := shrunk(gib)
	h.run("large", fmt.Sprintf("import ctypes, time, numpy as np, pandas as pd\ndf = pd.DataFrame(np.ones((%d, 8)), copy=False)", size/64))
	var times []time.Duration
	for range shrunk(rounds) {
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
	showTimes(fmt.Sprintf("from a crash with %d MiB to the next cell's answer", size>>20), times, 200*time.Millisecond, "")
}

// BenchmarkInterpreterLive measures the host with all its processes, once each session has a checkpoint.
func BenchmarkInterpreterLive(b *testing.B) {
	h := newHost(b, "max_session_workers_per_token=512")
	count := shrunk(500)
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
	remark := fmt.Sprintf("%.1f MiB each; page tables take a further %.1f MiB each",
		float64(pss-before)/float64(count<<20), float64(tables)/float64(count<<20))
	show(fmt.Sprintf("PSS of %d live sessions with pandas", count), fmt.Sprintf("%.2f GiB", float64(pss)/gib), "10 GiB", pss <= 10*gib, remark)
}

func (h *host) timed(id, code string) time.Duration {
	h.tb.Helper()
	began := time.Now()
	h.run(id, code)
	return time.Since(began)
}

// shrunk divides a size or a count by SNAKEPIT_TEST_SHRINK, for a quick trial. The limits stay.
func shrunk(amount int) int {
	divisor, _ := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_SHRINK"))
	return max(1, amount/max(1, divisor))
}

// show prints a figure beside its limit.
func show(what, figure, limit string, isMet bool, remark string) {
	verdict := "met"
	if !isMet {
		verdict = "MISSED"
	}
	_, _ = fmt.Fprintf(os.Stdout, "%-56s %10s  limit %-8s %-6s  %s\n", what, figure, limit, verdict, remark)
}

// showTimes prints the median of some times, and their maximum.
func showTimes(what string, times []time.Duration, limit time.Duration, remark string) {
	longest := fmt.Sprintf("the longest of %d: %s", len(times), short(slices.Max(times)))
	if remark != "" {
		longest += "; " + remark
	}
	show(what, short(median(times)), short(limit), median(times) <= limit, longest)
}

func median(all []time.Duration) time.Duration { return slices.Sorted(slices.Values(all))[len(all)/2] }

func short(d time.Duration) string { return d.Round(100 * time.Microsecond).String() }
