// Package files replaces, locks and compares files, on each operating system.
// It also tells the URL of a bucket from a path.
//
// A lock ends with its process at the latest, so a lock that is held proves that its holder lives. Callers open
// the files, and [ReleaseLock] closes them.
//
// # Concurrency
//
// A lock belongs to one opening of a file. So two goroutines that each open the file exclude each other as two
// processes do. Only [AwaitLock] waits for a lock.
//
// # Errors
//
// Errors are those of the operating system. [IsLockHeld] tells a lock that another process has from a file
// system that has no locks.
package files
