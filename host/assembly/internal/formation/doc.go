// Package formation lets nodes that have the same configuration and secret become one cluster. It finds
// the other nodes, has one of them found the cluster, and gets each further node the cluster's authority
// and a join token. From there on, a node starts as one that an operator has set up by hand.
//
// DESIGN.md says why no second cluster is founded.
//
// # Concurrency
//
// [Node.Enter] comes first, and leaves no goroutine behind. Then [Node.Watch] runs beside the service
// that [Node.Register] adds to the node's port.
//
// # Errors
//
// Enter waits and logs for everything that can change without a restart, a wrong secret included.
package formation
