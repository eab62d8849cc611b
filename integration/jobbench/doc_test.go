//go:build integration && linux

// Package jobbench_test measures the manual's figures for stored jobs, with the real program and real workers.
// The two sides of a ratio take turns, and a figure is the median of its rounds. `make bench PARTS="jobs backlog"` runs it.
//
// It's apart from integration/bench, which must also build in releases without jobs.
package jobbench_test
