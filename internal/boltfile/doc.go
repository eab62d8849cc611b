// Package boltfile opens bbolt files that may be torn: cut short, overwritten, or half written
// when a machine lost its power.
//
// bbolt maps its file into memory and trusts it. With a damaged file it panics, or
// touches memory that isn't mapped. The latter ends the program, and recover can't
// prevent it. bbolt's own check does the same, on a goroutine of its own. So [Check]
// doesn't map the file. It reads it page by page, and reports whether bbolt can open
// it. [Open] does that under the file's lock, and sets a damaged file aside. [Guard] is
// for a disk that fails while a sound file is open.
//
// bbolt has no checksums of values, so a flipped bit inside a value isn't noticed. A
// program that needs that must add checksums to its values.
//
// # Concurrency
//
// Every function may be called from any goroutine and by any process. Check and Open
// take bbolt's own lock, so they never read a file while it's written.
//
// # Errors
//
// [ErrTorn]: the file is damaged. [ErrLocked]: another process has it open. All other
// errors are the operating system's: a folder, no permission, a bad disk.
package boltfile
