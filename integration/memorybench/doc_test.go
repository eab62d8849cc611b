//go:build integration && linux

// Package memorybench_test measures the memory of sessions, with bin/snakepit and real workers.
// `make bench-memory` runs it. Each benchmark prints its figures beside their limits, and a missed limit
// fails nothing.
package memorybench_test
