// Package python (not for users) is the adapter for workers written in Python with the SDK. It makes the
// command that serves a file, a module or a class with an interpreter. It starts no process and owns nothing.
//
// # Errors
//
// Every error in the target or the interpreter's path is an invalid_config that says
// what was looked for. Errors that only Python can find, like a syntax error or a
// missing SDK, come from the start of the worker.
package python
