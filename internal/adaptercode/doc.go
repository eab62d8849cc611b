// Package adaptercode tells a host whether an adapter's code has changed, and whether the new code starts.
//
// # Digests
//
// [Digest] makes the fingerprint by which a host tells whether a running worker is the one that it would start.
// Ledgers store it, so its value for a spec never changes.
//
// # Import lists
//
// An import list is how workers tell a host that watches files which files their code comes from.
//
// A pool's list is a folder in the host's run folder. It exists only while the host watches, and workers then
// get its path in [ImportListVariable]. Before a worker reads a source file, it writes an entry: a file of any
// name whose content is the source file's absolute path. The list is on the disk because it must hear from a
// worker that fails to start and from a forkserver, which have no connection to the host, and because it must
// outlast an upgrade, as the workers do.
//
// # Trials
//
// [Try] starts an adapter's code in a worker that belongs to no pool, before a step ends the workers that
// serve. Those workers may hold what the trial needs, such as a port or a GPU, so only a failure that they
// can't have caused shows that the code is broken.
//
// # Concurrency
//
// The functions on import lists are safe for concurrent use, also while workers write.
package adaptercode
