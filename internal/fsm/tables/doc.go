// Package tables has what the registry stores for claims, shared records and the memory of sessions, and the
// commands that change it. [Claims] and [Records] are parts of the state machine, so they read no wall clock
// and start no goroutine.
//
// # Claims
//
// [Claims] holds the claims of call ids. It has a clock of its own, which counts seconds and is advanced by
// commands. So all nodes agree on which claims have expired, no claim needs a write to expire, and no wall
// clock can shorten a claim while the cluster runs. The clock may be slow, and is never fast.
//
// A [ClaimWriter] writes a node's claims to the registry, in groups. It has one command under way, and what
// comes meanwhile shares the next. On the leader it also advances the claims' clock.
//
// # Memory
//
// Package fsm has the record of a session's memory in the session's row. Here are its message, its commands,
// and what becomes of it when the registry goes back in time. A nil record is that of a session that has never
// used its memory. A record never changes: a new one takes its place.
package tables
