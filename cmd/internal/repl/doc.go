// Package repl is the work of the command repl: it reads Python from a terminal or a pipe, runs it as cells of
// builtin:interpreter, and shows their results.
//
// # Concurrency
//
// [REPL.Run] blocks. A read of its input can't be ended, so that one goroutine ends with the program.
//
// # Errors
//
// Those of the input and the output, and those of the host that no later cell would escape.
package repl
