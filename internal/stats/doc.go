// Package stats counts calls, errors and durations.
//
// Counting takes no lock and allocates nothing, so it can be part of each call. A
// reader gets a snapshot. Histogram libraries such as HDR's and Prometheus's lock,
// allocate or bring a registry of their own.
//
// # Concurrency
//
// Everything is safe for concurrent use.
package stats
