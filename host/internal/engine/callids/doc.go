// Package callids remembers calls by their ids, and resumes the calls of earlier hosts.
//
// A caller gives a call an id for one of two reasons. The id of a named call is an idempotency key:
// a second call with that id gets the result of the first one, and doesn't run. The id of a
// resumable call lets its caller ask the next host for the result. calls.Op lists what a request can do with an id.
// Calls without an id never come here.
//
// A [Table] has the ids of one host. It claims a named call's id in the registry, runs the call through
// an [Engine], and keeps what it gives: in package results while it runs, and in package keptresults
// afterwards. A [Locator] reaches the other nodes of a cluster. [Resumables]
// counts the calls that a host may leave to the next one. A [Signal] wakes the waits for an event,
// both in a Table and in the host's routing.
//
// # Concurrency
//
// All types are safe for concurrent use. Goroutines are started by Engine.Go, so the host waits for
// them. A call of a session takes no lock here unless calls of an earlier host still run.
//
// # Errors
//
// conflict for an id that another call has; call_not_found for an unknown id; session_moved for a
// resumed call whose session this node doesn't get; no_quorum and rate_limited for an id that can't be
// claimed; outcome_unknown for a result that is lost.
package callids
