// Package invocation (not for users) converts the engine's calls (internal/driver) to those of a lane (plugin/lane)
// and back. Both kinds of worker use it: those that are processes, and those that a test runs inside its program.
//
// # Errors
//
// The package returns none.
package invocation
