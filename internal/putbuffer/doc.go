// Package putbuffer implements Put for an embedded host and for a client. It keeps buffers in sealed
// memfds, and hands each to the workers that show its name. The host takes no part, so a buffer
// outlasts its host's restart. proto/VALUES.md has the protocol.
//
// # Concurrency
//
// A [Set] is safe for concurrent use. A buffer's goroutines have ended when its release returns.
package putbuffer
