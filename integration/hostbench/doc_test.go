//go:build integration && linux

// Package hostbench_test measures the manual's figures for one host, with bin/snakepit and real workers: the memory
// of sessions, starts of workers, and many sessions. `make bench PARTS="workers memory"` runs it.
package hostbench_test
