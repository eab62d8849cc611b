// Package headroom lets a busy program collect garbage less often.
//
// Go collects when the heap has doubled. A host's live heap is a few megabytes, so under load it
// would collect after every few megabytes, which is several times for one large call. While
// collections follow each other closely, [Run] lets the heap grow by 32 MiB between them. A live
// heap of that size gets as much room from Go itself, and Run leaves it alone.
//
// The collector's settings belong to the whole process, so only the program uses this package, and
// a host that is embedded in another program doesn't.
package headroom
