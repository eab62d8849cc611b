// Package tokens shares the tokens of http_listen among the nodes of a cluster. A [Set] joins the
// node's token files with tables of the registry, and tells an access.Store what to accept.
//
// One table has the shared tokens by name. Another has the ids of revoked tokens. A revocation is
// never undone, so a node refuses each id that it has ever seen revoked, and writes those that the
// registry lacks. That one rule covers a token file that was copied to other nodes, a revocation
// without a majority or on a stopped node, and a restored
// backup.
//
// No node knows the others' own files, so a revocation also has an id for the name and the time. It
// ends the tokens of that name that were made until then. Clocks decide only between a token and a
// revocation whose nodes didn't know of each other's change.
//
// A token that is created on a node also gets a file there, because scripts copy and remove such
// files. The token is tied to that file: the registry follows the file's content, and removing the
// file revokes the token.
//
// A rotated token carries the hash of its former secret. A third table has every name that a token has had, and a
// fourth has the tokens of a restored backup until they are confirmed.
//
// The certificates of the cluster's port are revoked by the same rule, under ids of their own. A fifth table lists
// the certificates that the nodes have issued or seen.
//
// The node stores what it knows in cluster-tokens.json. A registry that starts without a majority
// shows only its last snapshot, which may have tokens that were revoked since.
//
// # Concurrency
//
// A Set is safe for concurrent use, and Run owns its goroutines. No lock is held during a write to
// the registry. Requests find their tokens in the access.Store, and never enter this package.
//
// # Errors
//
// Changes fail with invalid_arguments, exists, and the errors of replicated.RecordStore.
package tokens
