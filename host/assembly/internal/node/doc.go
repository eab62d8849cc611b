// Package node holds what a host has only as a member of a cluster: the cluster's port with its
// certificate, the way of the lease to the shim and the engine, and joining and leaving. The
// replicated registry itself is package cluster.
//
// A host calls, in this order: [Listen], [Node.OpenRegistry], [Node.AwaitQuorum],
// [Node.ConfigureEngine], [Node.Bind], and then [Node.Run] and [Node.FollowDisk] side by side. At its
// end it calls [Node.HandOverSessions], ends its engine, calls [Node.EndMembership], closes the
// registry, and calls [Node.Stop]. A [Node] owns the port and the lock on its folder of
// certificates. The host owns the registry, the launcher and the engine.
//
// # Concurrency
//
// One goroutine makes the calls up to Bind. From then on a Node is safe for concurrent use. The
// port's goroutines live from Listen until Stop, and all others end before Run returns.
//
// # Errors
//
// Listen fails with wrong_cluster when the node's configuration doesn't fit the cluster that it
// joins, and with exists when another node uses its certificates. Leaving fails with conflict or
// no_quorum, and then the node is still a member. Errors of cluster and link are passed on.
package node
