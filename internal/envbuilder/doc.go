// Package envbuilder runs the program in python/build_environment, which finds, builds and prunes
// Python environments.
//
// An [Observer] tells those that wait for a host that it builds a Python environment. A build may take longer
// than any of them would wait otherwise: the host's predecessor in an upgrade, a service manager, and an
// operator.
//
// # Concurrency
//
// Everything here is safe for concurrent use. The program and its installers end when this process
// ends.
//
// An Observer may be called for several builds at once.
//
// # Errors
//
// invalid_config, with the program's message; cancelled.
package envbuilder
