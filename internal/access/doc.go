// Package access says who may do what on a host: roles, tokens, certificates and the limits of each caller. Every door
// gives its requests a [Principal], and a request without one has no rights. golang.org/x/time/rate counts requests.
//
// # Concurrency
//
// Everything is safe for concurrent use. Finding a known token takes no lock and reads no file.
// Refusing an unknown token takes one look at the time of the folder.
//
// # Errors
//
// unauthenticated, permission_denied and rate_limited refuse requests, and so does host_unreachable
// while a token's file can't be read. Creating a token fails with invalid_arguments or exists.
package access
