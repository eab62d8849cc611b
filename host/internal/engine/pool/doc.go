// Package pool runs the workers of one adapter. A [Pool] decides which worker runs a call,
// keeps the calls that wait in a fair and bounded queue, and has one reconciler that launches, replaces, recycles and
// stops workers.
//
// A call takes a [Ticket], asks for a slot with [Pool.Checkout], and gets a [Grant],
// which it releases once. Package host drives calls; this package starts no call itself.
//
// # Concurrency
//
// Everything is safe for concurrent use. A pool's mutex guards memory only: it's never
// held across a channel, a timer, I/O or a call to another package. [Pool.Run] owns the
// reconciler's goroutine and one for each worker.
//
// # Errors
//
// Errors are *errdefs.Error values. [Pool.Checkout] lists the errors of a call that wants a
// slot; [Pool.AdmitCall] may fail with circuit_open before. [Pool.AwaitWorkers] fails with
// start_failed, pool_starting and draining, and [Pool.Replace] also with conflict.
package pool
