// Package arena is the memory that a host shares with a worker, for messages that are too large
// to pass a socket quickly. An arena is a memfd that one side writes and the other reads. It has no name, so it's gone
// with the last process that has it mapped. A container's limit for /dev/shm doesn't apply to it.
//
// The host makes the arenas of both directions, and seals their size. So a worker can't make
// the host fault by truncating an arena. The host keeps its list of loans in its own memory,
// so what a worker writes is only ever a message.
//
// There are arenas on Linux alone. Elsewhere [New] fails, and messages take the socket.
//
// # Concurrency
//
// An [Arena] is safe for concurrent use. Nothing is unmapped while it's copied or viewed.
package arena
