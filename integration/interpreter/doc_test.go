//go:build integration && linux

// Package interpreter_test runs builtin:interpreter under a real host, in its sandbox and as a plain user. Its tests
// belong to `make test-full`. `make bench PARTS=interpreter` runs its benchmarks.
package interpreter_test
