// Package mux carries many calls over one connection: from a client to a host, and from one node to
// another. proto/MUX.md has the frames.
//
// A mux is only a transport. Its streams carry the messages of gRPC methods, behave like gRPC's
// streams, and reach the same handlers, so a call means the same on both. It's quicker because calls
// that are ready together share a write, and because a client's mux has a socket of its own, without
// HTTP/2. On a Unix socket large payloads go through shared memory.
//
// A [Dialer] opens streams, and [Serve] runs them. A mux lives within a gRPC stream, which gives it
// its identity, its rights and its end.
//
// A client's second connection to a host begins with a magic word and a ticket, which each side writes. They are
// as long as HTTP/2's preface, in whose place they stand.
//
// # Concurrency
//
// A [Dialer] is safe for concurrent use. On a stream one goroutine at a time sends, and one receives.
// A mux has a reading goroutine, a writing one and one that frees idle memory. One mutex guards its
// memory. The reader waits only for the carrier, so two sides can't wait for each other.
//
// # Errors
//
// Errors are gRPC statuses. A mux that breaks ends its streams with Unavailable, or with Canceled if
// this side has closed its gRPC connection.
package mux
