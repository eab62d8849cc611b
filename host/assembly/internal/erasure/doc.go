// Package erasure removes the bytes of ended sessions from the data directories of all nodes.
//
// An erasure is a record in the registry that names some sessions. Each node runs its [Step]s for the records that are newer than
// its last report, scrubs the registry's own files, and reports that in a record of its own. So a node that was down catches up,
// a crash only repeats steps, and all erasures that have come during one round share the next.
//
// Once all members have reported, the record loses its names. That is a new version, for which each node scrubs its registry
// again, so that the names leave the files too. Then the record is deleted.
//
// # Concurrency
//
// An [Eraser] is safe for concurrent use. Only [Eraser.Run] runs steps, unless the host has no registry on disk.
//
// # Errors
//
// [Eraser.Erase] fails with conflict for a node whose step has failed, and with deadline for nodes that haven't reported. Both
// errors name the nodes, and the erasure goes on. It fails with queue_full if the open erasures have used up the room of the
// sessions' owner or of the table, and with payload_too_large for a request that exceeds an owner's whole room.
package erasure
