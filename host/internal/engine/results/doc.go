// Package results keeps the chunks and results of calls under their ids, for package callids.
// It has named calls, whose ids are idempotency keys, and the calls that workers have kept from an earlier host.
//
// An [Entry] has one writer and any number of readers. The slowest reader paces a stream.
//
// # Concurrency
//
// Each entry has its own mutex. The room of running jobs has one more, which is taken after an entry's.
// The package starts no goroutine.
//
// # Errors
//
// rate_limited for too many named calls; outcome_unknown for what isn't kept any more; and the
// error that a call has ended with.
package results
