// Package bucket keeps backups in an object store: the registry, the checkpoints and the deployed code. It has
// no client for a store, which host/s3 supplies. DESIGN.md has the layout, and says why pruning is safe.
//
// # Concurrency
//
// A [Writer] is safe for concurrent use. The writers of a cluster take turns by a lock in the registry.
//
// # Errors
//
// A backup that fails removes nothing. The next backup uses the chunks that it has uploaded.
package bucket
