//go:build integration && linux

// Package interpreter_test runs builtin:interpreter under a real host, in its sandbox and as a plain user. Its tests
// belong to `make test-full`. `make bench-check` runs its benchmarks, and has the limits of their figures.
package interpreter_test
