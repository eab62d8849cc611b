// Package edge has what an HTTP listener needs to face proxies, browsers and an issuer of JWTs. The assembly
// fills in a [Config] from the knobs, and package web follows it.
//
// A [Verifier] turns the JWTs of one issuer into principals. github.com/go-jose/go-jose parses JWTs and keys,
// and checks signatures. This package finds the keys, and decides when to fetch them again.
//
// A [TicketSealer] seals a caller's credential for one address and a short time. A ticket is encrypted with a
// key that all nodes share, so no node has to remember it.
//
// # Concurrency
//
// Only [Verifier.Run] talks to the issuer or reads the file of its keys, at most once a second whatever callers
// send. Finding a known JWT takes no lock.
//
// # Errors
//
// A wrong JWT fails with unauthenticated, and a JWT without a role with permission_denied. A JWT whose key
// can't be fetched fails with host_unreachable.
package edge
