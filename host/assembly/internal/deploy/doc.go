// Package deploy brings bundles of code to a node, and keeps the node on the version that its cluster
// has chosen. A host by itself is a cluster of one.
//
// [Store] has the node's bundles on disk. [Server] takes the requests of admins, and only writes them
// into the shared record. The [Reconciler] of each node does the rest, so no node coordinates a rollout.
// DESIGN.md has the steps.
//
// # Files that tools write
//
// Tools run in the node's copy of the bundle. A switch to a bundle restores the files that tools have changed
// or removed, and removes those that they have added. While a node keeps one bundle, a start or a repeated
// deploy puts back only missing code, since workers may be using the rest. A folder that lacks snakepit.yaml
// counts as wiped, and gets all its files back.
//
// Each node runs its own copy, so nodes on one machine don't adopt each other's deployed workers.
//
// # Concurrency
//
// One goroutine runs the Reconciler. A Server and a Store are safe for concurrent use.
package deploy
