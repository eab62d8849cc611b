// Package durability is internal to Snakepit. It makes the memory of a session outlive its worker, its host and its
// machine: the [Keeper] decides when a checkpoint is taken, when a session sleeps, and what a session is told of a loss.
//
// The Keeper reaches the engine only through [Sessions]. DESIGN.md follows a checkpoint through the files.
//
// # Words
//
// A dict is the live memory of a session in one worker, and its stay is a random number that names it. A dict is clean
// if the last checkpoint has all its changes, and at rest while no call uses it. To seal a dict is to record that
// the last checkpoint is complete, and that no call will change the dict before the next write of the record.
// A session's turn is the lock that its calls take in order of arrival.
//
// # Concurrency
//
// All types are safe for concurrent use. The order of locks is: a session's turn, the session's lock (lock.go), and
// the mutex of its dict. Only that mutex is held for memory access alone.
//
// # Errors
//
// Errors are *errdefs.Error values, mostly those of the store, the registry and the worker.
package durability
