// Package discover finds the running host that a client means. That is the host that an
// address, a data directory or a configuration names, or else the only host that this user runs on this machine. The
// program's commands and the Go SDK share the package.
//
// A host is running if its socket takes a connection. Only hosts in folders that no other user
// can open are considered. The package starts nothing and writes nothing.
package discover
