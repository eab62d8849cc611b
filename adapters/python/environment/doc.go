// Package environment (not for users) finds and builds the Python environments of pools. The work is done by
// python/build_environment in the pool's interpreter, which has a parser for TOML.
//
// Its exported names stay for the releases' sake, and none are added.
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
