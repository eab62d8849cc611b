// Package crashes (not for users) keeps the reports of the latest 100 crashes of workers, as one JSON file each
// in a folder of the data directory.
//
// Its exported names stay for the releases' sake, and none are added.
//
// # Concurrency
//
// Any number of goroutines and processes may read and write a folder. A report appears whole.
//
// # Errors
//
// They are those of the file system. A report that can't be decoded is skipped.
package crashes
