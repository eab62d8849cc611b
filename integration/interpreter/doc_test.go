//go:build integration && linux

// Package interpreter_test runs builtin:interpreter under a real host, in its sandbox and as a plain user. Its tests
// belong to `make test-full`. `make bench-interpreter` runs its benchmarks, each of which prints its figures beside
// their limits. A missed time fails nothing.
package interpreter_test
