// Package direct (not for users) is the second connection of release e02d026's client to a host's Unix socket.
// It carries one small call at a time: the caller's goroutine writes it and reads the answer, and one goroutine of the
// host reads it, runs it and answers. Over gRPC a call passes eight goroutines, which costs more than running it. The
// service Batch in proto/snakepit/v1/batch.proto has the protocol.
//
// Its exported names stay for the releases' sake, and none are added.
//
// # Concurrency
//
// One goroutine at a time uses a [Conn]. Any may close it.
//
// # Errors
//
// Errors are those of the socket, and protocol for a peer that breaks the rules. The connection is of no
// use after one.
package direct
