// Package environment finds and builds the Python environments of pools. The work is done by
// python/build_environment in the pool's interpreter, which has a parser for TOML.
//
// # Concurrency
//
// Any number of processes may build at once. An environment is found only when it's complete,
// and all of them get the one that was complete first.
//
// # Errors
//
// invalid_config, with the installer's last lines; cancelled.
package environment
