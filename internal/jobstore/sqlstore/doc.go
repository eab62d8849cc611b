// Package sqlstore implements jobstore.Store on SQLite and PostgreSQL. DESIGN.md has the way of a job.
//
// # Concurrency
//
// One goroutine writes: changes that are under way together share a transaction and its sync. On PostgreSQL a lock
// lets one node write at a time. Reads have connections of their own.
package sqlstore
