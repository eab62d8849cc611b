// Package calllog keeps a node's record of its failed calls and its slowest ones, in memory and in one file.
//
// [Log.Add] puts a call into a short queue, and [Log.Run] writes that queue once a second. So no call waits for the disk,
// and a crash loses the last second. Both the queue and the record are bounded by one rule, which is in fair.go: the
// kind of call that takes the most room loses its oldest records. The log counts what it drops.
//
// # The file
//
// The file is a series of frames, which frames.go describes. Each frame has the format's number and a checksum, so damage
// costs only the frames that it touches. The log appends to the file, and replaces the file when records have to go.
//
// # Concurrency
//
// Everything is safe for concurrent use. A successful call takes a lock only if it's among its tool's slowest.
//
// # Errors
//
// A file that can't be read or written stops no host. The log warns, keeps its records in memory, and tries again.
// Only [Log.Erase] returns such an error.
package calllog
