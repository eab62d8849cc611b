package program

import (
	"os"
	"strconv"
)

// Rounds is how often a test repeats its work: SNAKEPIT_TEST_ROUNDS, which `make chaos` sets, or else the usual number.
func Rounds(usual int) int {
	if n, err := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_ROUNDS")); err == nil && n > 0 {
		return n
	}
	return usual
}
