// Package oidc turns the JWTs of one issuer into principals. github.com/go-jose/go-jose parses JWTs
// and keys, and checks signatures. This package finds the keys, and decides when to fetch them again.
//
// # Concurrency
//
// Only [Verifier.Run] talks to the issuer or reads the file of its keys, at most once a second whatever callers send. Finding a
// known JWT takes no lock.
//
// # Errors
//
// A wrong JWT fails with unauthenticated, and a JWT without a role with permission_denied. A JWT whose
// key can't be fetched fails with host_unreachable.
package oidc
