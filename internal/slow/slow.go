// Package slow lets a test say that `make test` leaves it to `make test-full`.
//
// A test calls one of these functions in its own body, as its first statement. Each skips the test under
// `go test -short`. The makefile finds the calls in the source, and runs each test with what its mark asks for.
package slow

import "testing"

// Reason is what a marked test says when it's skipped.
const Reason = "make test-full runs it"

// Test marks a test that takes seconds of a core, or waits long.
func Test(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip(Reason)
	}
}

// System marks a test that needs root, or programs such as Node, a browser or nginx.
func System(t *testing.T) {
	t.Helper()
	Test(t)
}

// Libraries marks a test that needs Python libraries which the other tests don't install.
func Libraries(t *testing.T) {
	t.Helper()
	Test(t)
}

// LeanBuild marks a test that needs a build without the race detector, or without MCP and OTLP.
// No other package's tests run beside it.
func LeanBuild(t *testing.T) {
	t.Helper()
	Test(t)
}
