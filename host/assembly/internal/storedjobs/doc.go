// Package storedjobs is the layer between a host's doors, its engine and the store of jobs. It checks what callers submit, and
// makes each attempt as a named call. The engine doesn't import it, and calls it as a jobs.Stored.
//
// internal/jobstore/sqlstore/DESIGN.md has the way of a job.
//
// # Concurrency
//
// A [Layer] is safe for concurrent use. [Layer.Run] owns the store's goroutines.
package storedjobs
