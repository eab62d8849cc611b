// Package memorystore keeps the checkpoints of sessions on a host's disk, and their copies on other
// nodes. It implements [checkpoint.Store], and the host's side of the socket in proto/MEMORY.md. It
// never looks into a checkpoint. DESIGN.md has the format on disk.
//
// # Concurrency
//
// A [Store] is safe for concurrent use. [Store.Run] owns the goroutines that serve the socket, collect
// and repair. Any other goroutine ends before the method that has started it returns. Only one process
// at a time may use a store's folder, which the host ensures by its lock.
//
// # Errors
//
// Errors have the reasons of package errdefs: disk_full for the disk and for the store's limit;
// payload_too_large and protocol for what a worker sends; version_mismatch for a newer format;
// not_found for a checkpoint that no node has; host_unreachable; and internal for other
// failures of the disk.
package memorystore
