// Package mcpserver offers a host's tools by the Model Context Protocol, on standard input and
// output or over HTTP. github.com/modelcontextprotocol/go-sdk, the official SDK, speaks the protocol.
//
// # Schemas
//
// Every array has items, and every enum has a type. An input schema has $ref only if a type is recursive, or if
// the copies would exceed 128 KiB. Output schemas have no format and no pattern, because clients would refuse
// right results, such as a naive time. A tool in Go sets its annotations in its input schema, as in
// "x-snakepit": {"title": "Find notes", "read_only": true}.
//
// # Waiting for a slot
//
// A call on standard input waits for a slot up to stream_timeout, and a task over HTTP up to its deadline. Any
// other call over HTTP waits up to queue_timeout, or up to call_timeout while its token has another MCP call on
// that node. A call that has waited for queue_timeout joins the queue again with a new deadline, and the pool's
// metrics count each such timeout.
//
// # Keys and upgrades
//
// A call with an idempotency key runs to its end if its client is lost, and over HTTP even after a cancel.
// `snakepit mcp` waits for that end before it exits, and cancels its tasks. A repeat must be in the same
// session, so a client that may connect anew passes a name as snakepit_session. Each call with "new"
// has another session, so its repeat fails with conflict.
//
// A call that has logged to its client, or asked it a question, counts in an upgrade as having called a host
// tool. A call that began before the upgrade can't reach its client's log or user afterwards.
//
// # The log
//
// The client chooses the level, whatever log_level is. Without a choice it gets info and above in older
// revisions, and nothing in 2026-07-28. Lines have no tracebacks, and those of batches and tasks go only to the
// host's log. The tool waits while each line travels to this server.
//
// # Concurrency
//
// ServeStdio and Endpoint.Run own the goroutines that follow the tools, run calls and close sessions.
//
// # Errors
//
// The error of a call is a result with isError, so that a model can read it.
package mcpserver
