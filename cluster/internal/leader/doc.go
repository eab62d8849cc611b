// Package leader is what a node of a cluster does while it leads. A [Leader] lives for one
// term: it grants leases, declares nodes down whose lease has ended, gives their sessions to others, admits and removes
// members, and chooses the voters. It decides by its own clock, and by what Raft and the registry say. What it decides
// is a command that carries its term, and changes nothing in a later one.
//
// Raft decides which node leads. The node's own side of leases and membership is
// package cluster.
//
// # Concurrency
//
// [Leader.Run] blocks for as long as the term lasts, and makes the periodic decisions. The other
// methods answer nodes, and are safe for concurrent use. One caller at a time changes the
// membership.
//
// # Errors
//
// A method fails with not_leader when the term is over or a majority doesn't confirm it, and with
// deadline or cancelled when its context ends. Any other error says why a node or a change is
// refused.
package leader
