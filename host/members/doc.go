// Package members (not for users) describes a cluster for its operator: the nodes, the state of each, what is
// wrong, and what to do about it. [Cluster.Judge] is a pure function that derives the warnings and the advice from the
// nodes' states.
//
// host/rpc collects the facts from the nodes. Programs get them over the wire.
//
// Its exported names stay for the releases' sake, and none are added.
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
