// Package timed lets a test measure a time that the manual states, without depending on the
// machine's speed. The test logs the time in every run. Only `make bench-times`, which runs
// one test at a time, fails when it's too long.
package timed

import (
	"os"
	"testing"
	"time"
)

// variable is set by `make bench-times`.
const variable = "SNAKEPIT_TEST_TIMES"

// IsJudged reports whether this run is that of `make bench-times`.
func IsJudged() bool { return os.Getenv(variable) != "" }

// Within logs how long something took. Under `make bench-times` it fails beyond ten times
// the stated time, and not below a second: a shared machine stalls now and then.
func Within(tb testing.TB, what string, took, stated time.Duration) {
	tb.Helper()
	tb.Logf("%s after %s; %s is stated", what, took, stated)
	if limit := max(10*stated, time.Second); took > limit && IsJudged() {
		tb.Errorf("%s after more than %s", what, limit)
	}
}
