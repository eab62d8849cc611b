// Package sessions owns the life of the sessions that this node has in use: their turns, homes, hooks, moves
// and ends. state.go has the states, and DESIGN.md the reasons. Package durability saves their memory.
//
// A call enters its session through [Table.Enter] and gets a [Turn], which says which worker the call prefers.
// A driver.Registry keeps the record of a session. It's asked when a session is opened, moved or closed, and never
// for a call of a known session.
//
// This package is internal to Snakepit. Package host/session has aliases of some types, so these get no further
// exported methods.
//
// # Concurrency
//
// All types but [Turn] are safe for concurrent use, and a known session is found without a lock. The mutex of an
// [Entry] is held for memory access only. A session's turn is taken before the lock of its memory, never after it.
//
// # Errors
//
// Errors are *errdefs.Error values: session_not_found, session_expired, session_moved, session_quota,
// session_worker_unavailable, fenced, and those of the registry and of hooks.
package sessions
