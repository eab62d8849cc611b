// Package inprocess calls the tools of an engine that runs in the same process. It turns the
// values of Go callers into the engine's messages and back, for host/embed and host/snakepittest.
//
// # Concurrency
//
// A [Caller] is safe for concurrent use. It starts one goroutine for each call that
// sends chunks, which ends with the call.
//
// # Errors
//
// Errors are those of the engine, and invalid_arguments and invalid_result for values
// that can't be converted.
package inprocess
