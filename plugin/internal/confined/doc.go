// Package confined looks at the processes of a sandbox from outside: [Level] says how they are confined, and a
// [Watchdog] what they use. Both read /proc, and believe nothing that a worker says.
//
// # Concurrency
//
// All watchdogs of a launcher share one [Census]. [Watchdog.NoteCall] and [Watchdog.Excuse] may be called from any goroutine.
package confined
