// Package socket opens the Unix socket of the knob socket, through which other users reach a host.
//
// A [Shared] owns its listener and its file. The file has its mode and group before the first client
// can connect. [Open] replaces the socket of a host that was killed, and no other file. [Dup] and
// [Inherit] carry a listener to the new process of an upgrade.
//
// # Concurrency
//
// The package starts no goroutine. If several hosts open the same path at once, one of them gets
// it: Open locks the folder, and waits up to five seconds for that lock.
//
// # Errors
//
// Open fails with exists when another process listens at the path. It fails with invalid_config
// when the path, its folder or the group can't be used.
package socket
