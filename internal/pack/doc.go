// Package pack is the file that ships an adapter with its packages and its Python, and the cache in which
// a host unpacks such a file, or the files that a program carries. DESIGN.md has the format.
//
// # Concurrency
//
// Any number of goroutines and processes may share a cache. They unpack in turn.
//
// # Errors
//
// invalid_config, with the cause and a hint; cancelled.
package pack
