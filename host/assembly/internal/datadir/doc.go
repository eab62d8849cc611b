// Package datadir makes, locks and removes the folders of hosts, and cleans up after dead hosts.
//
// A host has two folders. Its data directory outlives it, and holds the registry, the ledger, the
// logs and host.json. Its run folder holds the sockets, and stays only while workers live in it. A
// private host has a run folder alone. [Dirs] owns the locks of both folders.
//
// A locked folder belongs to a live host. [Open], [SweepHost] and [Cleanup] end the processes of
// a run folder only if neither a host nor a shim has its lock.
//
// [PruneLogs] bounds the logs that ended workers leave in a data directory. It keeps the latest ones, and
// touches no file that isn't named like a worker's log.
//
// # Concurrency
//
// The package starts no goroutine. Any number of processes and goroutines may use the same folders
// at once, because file locks order them. The paths of a Dirs never change, and may be read
// concurrently. [Dirs.Close] must not overlap with another method. [Open] waits for up to 30 seconds while a Cleanup has its data directory.
//
// # Errors
//
// The reason is exists when a live host has the data directory, disk_full when a folder's disk has
// no room, and invalid_config when a folder can't be used. Each of these errors has a hint.
package datadir
