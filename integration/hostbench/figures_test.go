//go:build integration && linux

package hostbench_test

import (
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

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }
