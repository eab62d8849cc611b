// Package workerdir removes a worker's folder, with the scratch folders of its calls, and keeps cleaners
// of old files from doing so earlier.
//
// A worker's folder lies in its host's run folder, which is usually in memory and small. So a
// worker makes the scratch folders of its calls in its TMPDIR, under one folder that a link in its
// own folder leads to. A killed worker can't remove them, and the link is how its host finds them.
//
// # Concurrency
//
// The functions block on the file system. Several may remove the same folder at once.
//
// # Errors
//
// Those of the file system. A folder that doesn't exist is no error.
package workerdir
