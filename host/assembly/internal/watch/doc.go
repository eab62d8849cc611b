// Package watch notices changes of an adapter's source files. It watches folders, since editors
// replace files instead of writing to them. It reports a change when it's complete: a save, a checkout or a deployment
// changes many files one after the other.
//
// Besides the folders of the adapter, it follows the files that workers have imported, which they
// list as package adaptercode describes.
//
// # Concurrency
//
// A [Watcher] is used by one goroutine. [New] opens it, and [Watcher.Run] closes it.
package watch
