// Package takeover decides what becomes of the workers of a cluster's node after its host has died:
// which go on, under which node, and which are killed.
//
//   - adoption.go: a neighbour, which is another node on the same machine, adopts the workers whose
//     sessions have all moved to it.
//   - reaper.go: a neighbour ends the processes that no shim keeps, and tells the registry.
//   - survivors.go: the node's next start keeps the workers whose sessions it still owns.
//   - takeback.go: that start gets back the sessions that a neighbour holds for those workers.
//
// A worker goes on only under a node that owns all of its sessions. A [Reaper] signals a process only
// if the process's host ran on this machine and is verifiably dead. The package owns no process:
// launcher and engine carry out what it decides.
//
// # Concurrency
//
// A Reaper keeps no state and is safe for concurrent use, and all nodes of a machine may reap at
// once. [Survivors.EndHomeless] must return before the other methods of Survivors are called, and
// those may run side by side. No goroutine outlives the call that has started it.
//
// # Errors
//
// Only EndHomeless returns an error, which is the registry's. Other failures are logged. A failed
// adoption returns no workers, and [Reaper.Run] repeats a failed clean-up.
package takeover
