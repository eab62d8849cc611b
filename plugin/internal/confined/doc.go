// Package confined looks at the processes of a sandbox from outside: [Level] says how they are confined, and a
// [Watchdog] what they use. A [RoomWatch] keeps their cells from filling the host's container. All read /proc, and believe nothing that a worker says.
//
// # Concurrency
//
// All watchdogs of a launcher share one [Census] and one [RoomWatch]. [Watchdog.NoteCall], [Watchdog.WatchRoom] and [Watchdog.Excuse] may be
// called from any goroutine.
package confined
