//go:build integration && linux

package memorybench_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"
)

const (
	kib = 1 << 10
	mib = 1 << 20
	gib = 1 << 30
)

// rounds is how often a time is measured.
const rounds = 5

// shrunk divides a size or a count by SNAKEPIT_TEST_SHRINK, for a quick trial. The limits stay.
func shrunk(amount int) int {
	divisor, _ := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_SHRINK"))
	return max(1, amount/max(1, divisor))
}

func median[T time.Duration | float64](all []T) T {
	return slices.Sorted(slices.Values(all))[len(all)/2]
}

// show prints a figure beside its limit.
func show(what, figure, limit string, isMet bool, remark string) {
	verdict := "met"
	if !isMet {
		verdict = "MISSED"
	}
	_, _ = fmt.Fprintf(os.Stdout, "%-52s %10s  limit %-8s %-6s  %s\n", what, figure, limit, verdict, remark)
}

// showTimes prints the median of some times, with their maximum and the ratio to a plain pickle.
func showTimes(what string, times []time.Duration, limit, plain time.Duration) {
	took := median(times)
	remark := fmt.Sprintf("%.3f of a plain dump's %s", took.Seconds()/plain.Seconds(), short(plain))
	if len(times) > 1 {
		remark += fmt.Sprintf("; the longest of %d: %s", len(times), short(slices.Max(times)))
	}
	show(what, short(took), limit.String(), took <= limit, remark)
}

func short(d time.Duration) string { return d.Round(100 * time.Microsecond).String() }

func inMiB(bytes int) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/mib) }
