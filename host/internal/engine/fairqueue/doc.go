// Package fairqueue is a queue in which callers take turns. Entries are served by class, the
// higher first; within a class their flows take turns by deficit round robin; within a flow the order is that of
// arrival.
//
// A [Queue] gives two bounds. Between two entries of a flow that always has one
// waiting, no other flow of its class is served more entries than its weight. And a
// class with an entry waiting is passed over at most 16 times in a row. [Pinned] is a
// queue for one worker beside a queue that all workers share.
//
// Every operation takes constant time, however many entries wait. Start-time fair
// queueing would need a heap.
//
// # Concurrency
//
// Nothing here locks. The caller's mutex guards a queue and all entries in it.
package fairqueue
