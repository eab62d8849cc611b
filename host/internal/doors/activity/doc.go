// Package activity tells the web page what all nodes are doing: their workers, their figures by tool,
// their failed and slow calls, and their recent log lines. [CallLog] offers the search for calls to clients too.
//
// A [Journal] remembers a node's lines. A [Server] answers for one node, and a [Survey]
// asks the servers of all nodes and merges their answers.
//
// # Routes
//
// Scripts can use the page's routes too. These need the role read:
//
//   - GET /v1/nodes has the ids and names of the nodes.
//   - GET /v1/activity/workers has the workers, and GET /v1/activity/tools the figures by tool, with times in
//     seconds.
//
// These need the role operate:
//
//   - GET /v1/activity/calls has the records of failed and slow calls. The manual's page operations lists its filters.
//   - GET /v1/activity/errors?search= and GET /v1/activity/logs?search=&level= have the newest 200 entries
//     that fit. A token with pools sees only those pools' entries, and none of the host's own lines.
//   - GET /v1/nodes/ID/workers/WORKER/stacks, and POST to drain or kill in the place of stacks, reach a
//     worker of any node. The node that is asked writes the audit log.
//
// # Concurrency
//
// Everything is safe for concurrent use. A call that succeeds doesn't touch this package.
//
// # Errors
//
// A node that doesn't answer fails no list. The list names that node under "missing".
package activity
