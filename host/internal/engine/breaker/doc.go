// Package breaker refuses a pool's calls for a while when its workers keep crashing.
//
// A [Breaker] counts crashes, hangs and failed starts, which mostly aren't the outcome
// of a call. A tool's error isn't a failure, since its worker has answered; a cancelled
// call says nothing about the worker. Libraries such as gobreaker and failsafe-go count the
// outcome of each call under a mutex; here a call reads one atomic flag while nothing is
// wrong.
//
// # Concurrency
//
// A Breaker is safe for concurrent use. It has no goroutine, timer or clock of its own:
// the caller gives the time.
package breaker
