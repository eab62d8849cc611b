// Package envbuilder runs the program in python/build_environment, which finds, builds and prunes
// Python environments.
//
// # Concurrency
//
// Everything here is safe for concurrent use. The program and its installers end when this process
// ends.
//
// # Errors
//
// invalid_config, with the program's message; cancelled.
package envbuilder
