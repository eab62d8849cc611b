// Package sessions owns the life of the sessions that this node has in use: their turns, homes, hooks, moves and ends. A
// session's turn is its lock, and its home is the worker that holds its data. state.go has the states, and DESIGN.md the
// reasons. Package durability saves the sessions' memory.
//
// A call enters its session through [Table.Enter] and gets a [Turn], which says which worker the call prefers. A
// driver.Registry keeps the record of each session. This package asks the registry when a session is opened, moved or
// closed, and never for a call of a known session.
//
// # Concurrency
//
// All types but [Turn] are safe for concurrent use, and a known session is found without a lock. The mutex of an [Entry]
// is held only to access fields, never during a wait or I/O. Code that needs both a session's turn and the lock of the
// session's memory takes the turn first.
//
// # Errors
//
// Errors are *errdefs.Error values: session_not_found, session_expired, session_moved, session_quota,
// session_worker_unavailable, fenced, and those of the registry and of hooks.
package sessions
