// Package interpreter is the typed client of builtin:interpreter, the adapter that runs callers' Python code in a sandbox.
//
//	sp, err := embed.Start(ctx, embed.Config{Adapter: interpreter.Adapter})
//	py := interpreter.New(sp, snakepit.Session("ann"))
//	result, err := py.Run(ctx, "x = 6\nx * 7")
//
// docs/interpreter.md says what a cell can do, and what it keeps.
//
// This package is for programs that use Snakepit.
//
// # Concurrency
//
// A [Client] is safe for concurrent use. The cells of one session run one after the other.
//
// # Errors
//
// A cell that raises, crashes or runs out of time is no error of the call: [Result.Error] describes it. The
// methods return the errors of [snakepit.Caller], such as session_quota when the pool has no room for the session.
package interpreter
