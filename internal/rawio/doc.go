// Package rawio reads and writes sockets without telling Go's scheduler of the system calls,
// which never block. In a program that was idle, telling it wakes the runtime's monitor thread, for every call of a
// tool. Waits are in Go's poller, so deadlines and Close work as usual. With the race detector the calls are ordinary
// ones, so that it knows that a read follows its write.
//
// # Concurrency
//
// One goroutine at a time uses a [Reader], and one a [Writer].
//
// # Errors
//
// Errors are those of the socket.
package rawio
