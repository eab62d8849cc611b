// Package client talks to a host over a socket, or to several nodes of a cluster. Its
// [Client] implements snakepit.Caller, as the host of host/embed does. Their other methods differ, also where
// they have the same name.
//
//	sp, err := client.Dial(ctx, "unix:///run/user/1000/snakepit/1a2b3c4d/api.sock")
//	if err != nil { … }
//	defer sp.Close()
//	err = sp.Call(ctx, "predict", in, &out, snakepit.Session("user-1"))
//
// This package is for programs that use Snakepit.
//
// # Connections
//
// A client sends all its calls and streams for a host over one connection beside gRPC, the mux of proto/MUX.md. In
// a cluster it has a mux for each node. A call is a gRPC request of its own if its context has outgoing gRPC
// metadata, if the client has a token, or if the host's release has no mux.
//
// # Concurrency
//
// A [Client] is safe for concurrent use. [Client.Close] returns after its last
// goroutine has ended.
//
// # Errors
//
// Errors are the host's own, *errdefs.Error. The reason host_unreachable says that there is no
// host, or that the connection broke. If that happened during a call, MayHaveRun is set. The
// client finds the host again when it's back. After [Client.Close], errors are [ErrClosed].
//
// While the host is away, calls try to reconnect up to ten times a second on a Unix socket, and twice a second
// over the network.
package client
