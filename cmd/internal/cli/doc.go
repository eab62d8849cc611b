// Package cli is the program snakepit: it starts hosts, calls tools on them, and shows their
// state. Its commands are in cmd/snakepit, and in cmd/host under the program's first name.
//
// docs/cli.md is its reference. It's generated from the commands, and docs/json.md from
// the types that they print.
//
// Only this package reads the command line, ends on signals, opens the standard
// streams and exits. All of that goes through [program], whose fields a test can replace.
//
// # Output
//
// Results go to stdout, everything else to stderr. With -o json there is one object
// or array on stdout, and a failure is an object {"error": …} on stderr. The exit
// code is 0, 1 when the command failed, or 2 when the command line itself was wrong.
//
// # Concurrency
//
// Two goroutines listen for signals, and end before main does. `serve` has one more goroutine, which
// upgrades the host or has it read its configuration again, and at the end a goroutine that waits for
// the second signal. Package top has two goroutines. They end before their command does. All else runs
// in the caller's goroutine.
package cli
