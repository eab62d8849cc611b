// Package bundle is the archive in which a deploy brings code to the nodes: its limits, how a node unpacks it,
// and the rules by which a cluster changes from one bundle to the next.
//
// A bundle is a plain tar archive of files and folders, without times, owners or links. So the same content
// gives the same bytes, whose SHA-256 is the bundle's name.
//
// The rules of a [Rollout] have no clock and do no I/O: nodes apply them to one shared record, and clients read
// that record. The state is the wire's message, so that a node keeps the fields that a newer node has written.
//
// # Errors
//
// An archive that can't be a bundle gives invalid_arguments, or payload_too_large.
package bundle
