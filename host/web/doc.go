// Package web is a host's HTTP listener. Every request goes through one chain (guard.go): its headers
// Host and Origin are checked, then its token and role, the token's limits, and the size and speed of
// its body. Other packages provide the routes. After an upgrade, a request goes to the next process
// instead (relay.go).
//
// This package isn't meant for use outside this module. Its names are kept, and none are added.
//
// # Concurrency
//
// Serve owns the goroutines of all requests.
//
// # Errors
//
// Check and Listen fail with invalid_config. Requests are refused with problem details (RFC 9457), or
// with a status for gRPC.
package web
