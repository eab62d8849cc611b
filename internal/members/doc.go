// Package members describes a cluster for its operator: the nodes, the state of each, what is
// wrong, and what to do about it. [Cluster.Judge] is a pure function that derives the warnings and the advice from the
// nodes' states.
//
// host/internal/doors/rpc collects the facts from the nodes. Programs get them over the wire.
//
// # Concurrency
//
// All types are values, and nothing is shared.
//
// # Errors
//
// No function returns an error. What a node of another version says and this version
// doesn't know is left out.
package members
