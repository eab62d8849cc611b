// Package durability is internal to Snakepit. It makes the memory of a session outlive its worker, its host and its
// machine: the [Keeper] decides when a checkpoint is taken, when a session sleeps, and what a session is told of a loss.
//
// The Keeper reaches the engine only through [Sessions]. DESIGN.md follows a checkpoint through the files.
//
// # Words
//
// A dict is the live memory of a session in one worker. A dict's stay is its id, a random number. A dict is clean if the
// last checkpoint includes all its changes, and at rest while no call uses it. To seal a dict is to mark the session's
// record as Asleep: the last checkpoint is complete, and no call will change the dict before the record is written again.
// A session's turn is the lock that its calls take in order of arrival.
//
// # Concurrency
//
// All types are safe for concurrent use. Locks are taken in this order: a session's turn, the session's lock (lock.go),
// and the mutex of its dict. The first two may be held during I/O, but the mutex never is.
//
// # Errors
//
// Errors are *errdefs.Error values, mostly those of the store, the registry and the worker.
package durability
