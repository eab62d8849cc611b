// Package backups (not for users) keeps backups of a registry in files: one by [WriteFile], or a series by a
// [Schedule]. It knows nothing of their content.
//
// Its exported names stay for the releases' sake, and none are added.
//
// # Concurrency
//
// A Schedule runs in the goroutine that calls Run. Its Err is safe for concurrent use.
// Schedules of different nodes may share a folder.
//
// # Errors
//
// A backup that fails leaves no file, and removes none of the earlier ones. A partial backup has a name of
// its own, and never displaces the newest complete one.
package backups
