// Package rpc serves a host's API, snakepit.v1.Host, over gRPC, and connects the engines of a
// cluster's nodes. It translates messages to the engine's values and back. The engine makes all decisions.
//
// # Concurrency
//
// A [Server] and a [PeerServer] are safe for concurrent use. [Server.Serve] owns its
// goroutines and returns after the last one has ended.
//
// # Errors
//
// Every error leaves as a gRPC status with a snakepit.v1.Error as its detail. One
// function, outcome, makes them all. A panic becomes an internal error without the
// panic's text.
package rpc
