// Package lane (not for users) is the channel of frames between a host and a worker: calls in both directions,
// chunks in both directions of a call, credit, cancels, deadlines and pings, over a Unix socket or a gRPC stream.
// proto/LANE.md has the rules, and lanetest tests them.
//
// [Dial] opens the host's side and [Accept] the worker's; after that they are alike.
// [Lane.Run] has to run for as long as the lane is used.
//
//	l, err := lane.Dial(ctx, lane.Local(conn, 0), lane.Config{Token: token, Serve: serve})
//	…
//	call, err := l.Open(ctx, lane.Request{Tool: "predict", Payload: args})
//	m, err := call.Recv(ctx)
//
// # Concurrency
//
// A [Lane] is safe for concurrent use. It has a reading goroutine, a writing goroutine, and
// one for each call that the other side has open. A call that this side opens has none. With
// arenas one more empties them when they are idle, and with claims one revokes calls. Run
// owns them all. One mutex per lane guards its memory. It's never held across a channel, a
// timer, a context or the carrier. The reader waits only for the carrier, so two sides can't
// wait for each other.
//
// A payload that is given to Open, Send or End belongs to the lane until it's written. A
// payload that Recv returns belongs to the caller of Recv.
//
// # Memory
//
// For each call at most a window and a message wait to be received (see [Limits]), and 64 KiB
// and a message to be sent. The lane ends when the peer breaks a rule, for example by sending
// without credit, or by opening more calls than it may without reading the answers.
//
// # Errors
//
// Errors are *errdefs.Error values. A call for which [Lane.Open] returns an error never
// reached the other side. A call whose lane ends gets worker_crashed on the host's side, with
// MayHaveRun when all of its opening was handed to the carrier, and cancelled on the worker's.
// The end of a lane isn't the end of the process at its other side.
package lane
