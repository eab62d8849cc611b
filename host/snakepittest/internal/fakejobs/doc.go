// Package fakejobs keeps the jobs of a host of snakepittest in memory, so that a test needs no database. It has a host's
// rules for ids and for the order in a session, but no clock: a job runs only when [Queue.RunAll] or [Queue.Result] asks.
//
// # Concurrency
//
// A [Queue] is safe for concurrent use. Each run has a goroutine, for which [Queue.Close] waits.
package fakejobs
