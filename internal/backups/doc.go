// Package backups keeps backups of a registry in files: one by [WriteFile], or a series by a
// [Schedule]. It knows nothing of their content.
//
// # Concurrency
//
// A Schedule runs in the goroutine that calls Run. Its Err is safe for concurrent use.
// Schedules of different nodes may share a folder.
//
// # Errors
//
// A backup that fails leaves no file, and removes earlier ones only to make room. A partial backup has a name of
// its own, and never displaces the newest complete one.
package backups
