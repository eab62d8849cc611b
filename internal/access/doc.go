// Package access says who may do what on a host's HTTP listener: roles, tokens and the limits
// of each caller. HTTP, MCP, gRPC and the page all ask a [Principal]. golang.org/x/time/rate counts requests.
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
