package program

import (
	"cmp"
	"os"
	"slices"
	"strconv"
)

// Rounds is how often a test repeats its work: SNAKEPIT_TEST_ROUNDS, which `make chaos` sets, or else the usual number.
func Rounds(usual int) int {
	if n, err := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_ROUNDS")); err == nil && n > 0 {
		return n
	}
	return usual
}

// Shrunk divides a benchmark's size or count by SNAKEPIT_TEST_SHRINK, for a quick trial.
func Shrunk(amount int) int {
	divisor, _ := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_SHRINK"))
	return max(1, amount/max(1, divisor))
}

// Median is the middle one of a benchmark's rounds.
func Median[T cmp.Ordered](all []T) T { return slices.Sorted(slices.Values(all))[len(all)/2] }
