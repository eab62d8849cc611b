// Package logging connects the loggers of Go programs to Snakepit's. Snakepit logs with
// hclog, and [FromSlog] makes such a logger of a *slog.Logger. A [Policy] filters a logger by
// category, and hides secrets.
//
// # Concurrency
//
// The loggers are safe for concurrent use. They start no goroutines.
//
// # Errors
//
// The package returns none. Errors of a slog.Handler are dropped, as slog does.
package logging
