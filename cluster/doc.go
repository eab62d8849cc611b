// Package cluster (not for users) keeps the registry of sessions and processes on disk, in a Raft log, so that
// it outlives the host. [Open] gives a [Node], which implements driver.Registry and driver.ProcessRegistry. Without a
// [Transport] it's a cluster of one node, which listens nowhere. With a Transport, other nodes join it ([Join]). Each
// node has a [Lease], without which it must serve no session. When a node is dead, its sessions are given to other
// nodes. What the registry holds, and how it changes, is package fsm. What a node does while it leads is package
// leader.
//
// # Concurrency
//
// A [Node] is safe for concurrent use. It owns all goroutines, Raft's included, and [Node.Done] is
// closed after the last one has ended. Writes that come while another write is on its way to the disk
// share the next entry and its fsync. No lock is held across a channel, a timer or I/O, but for the
// lock of node.json, which is held while that is written. Callbacks of [Config] come from the node's
// goroutines, and mustn't block.
//
// # Errors
//
// Every error is an *errdefs.Error; each method says which. A disk that can't be
// written ends the node, never the program: its writes fail from then on with the
// same error that [Node.Err] gives, and what was acknowledged is on disk. Without a
// majority of the voters a write fails within two seconds, or longer with another
// [Config.Timing] than "lan": with no_quorum when surely nothing was written, with
// outcome_unknown otherwise.
//
// # Consistency
//
// A write may be made on any node. After a write that returned no error, its change is on
// the disks of a majority, and will be there after any crash. After deadline, cancelled,
// outcome_unknown or the error that ended the node, the change may be there or not. The same
// holds for a write that never returned. No command is run twice.
//
// A read shows what this node has applied. A node reads its own writes at once; [Node.Consistent]
// waits for the writes of other nodes. A node reads nothing before it has caught up. Epochs never
// repeat and grow with each change of owner, even when a damaged log had to be set aside.
package cluster
