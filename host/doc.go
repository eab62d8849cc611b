// Package host (not for users) is the engine. It finds the worker that a call runs on, on this node
// or another one, runs the call there, retries it where that is safe, and moves sessions between nodes. Workers of one
// adapter are in package host/internal/engine/pool, and the life of sessions is in host/internal/engine/sessions.
//
// What the engine needs from outside is declared in internal/driver: [driver.Launcher] and [driver.Worker],
// [driver.Registry], [driver.Peers]. It starts no process, and knows nothing of go-plugin, Raft or disks.
//
// # Concurrency
//
// A [Host] is safe for concurrent use. [Host.Run] owns every goroutine and returns after
// the last one has ended. No lock is held across a channel, a timer, I/O or a call to
// another package.
//
// # Errors
//
// Every error of a call is an *errdefs.Error that says what happened, where, and whether
// the call may have run; errors.Is finds its class.
package host
