// Package exec (not for users) is the adapter for workers that are programs in any language. It makes the
// command that starts one. It starts no process and owns nothing. proto/WORKER.md says what such a program has to do.
//
// # Errors
//
// Every error in the command itself is an invalid_config that says what was looked for.
// Errors that only the program can find come from the start of the worker, with the
// program's last output and a hint for the usual causes.
package exec
