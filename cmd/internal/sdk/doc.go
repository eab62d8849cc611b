// Package sdk installs the Python SDK that the program carries into Python environments, with
// pip or uv, and makes environments that don't exist yet.
//
// It starts other programs, and waits for them. When ctx ends they are interrupted, with what
// they have started, as Ctrl-C would.
//
// # Errors
//
// invalid_config: the environment can't take the SDK, and the hint says which one can.
// start_failed: pip or uv failed; the error has its last lines. cancelled.
package sdk
