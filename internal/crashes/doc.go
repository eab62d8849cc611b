// Package crashes keeps the reports of the latest 100 crashes of workers, as one JSON file each
// in a folder of the data directory.
//
// # Concurrency
//
// Any number of goroutines and processes may read and write a folder. A report appears whole.
//
// # Errors
//
// They are those of the file system. A report that can't be decoded is skipped.
package crashes
