// Package release lists the releases, and gets their files from Git. `make compat` holds the tree
// against the last one, and the tests in integration/releases open what each has stored.
//
// releases.txt is the list. A release's files are unpacked once, into the user's cache directory:
// a commit never changes, and Go's build cache finds packages again only at the same path.
//
// # Concurrency
//
// Several processes may fill the cache at once. An entry appears whole, by a rename.
package release
