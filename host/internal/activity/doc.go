// Package activity tells the web page what all nodes are doing: their workers, their figures by tool,
// and their recent errors and log lines.
//
// A [Journal] remembers a node's errors and lines. A [Server] answers for one node, and a [Survey]
// asks the servers of all nodes and merges their answers.
//
// # Concurrency
//
// Everything is safe for concurrent use. A call that succeeds doesn't touch this package.
//
// # Errors
//
// A node that doesn't answer fails no list. The list names that node under "missing".
package activity
