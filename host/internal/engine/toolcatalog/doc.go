// Package toolcatalog has the tools beside those of this node's pools. [HostTools] are the Go functions that
// this node offers. A [Catalog] reads the tools of the other nodes from the registry's copy in memory, and a
// [Publisher] writes this node's tools to the registry.
//
// # Concurrency
//
// All types are safe for concurrent use, once the built-in tools are added. Only [Publisher.Run] and
// the methods that run a tool block.
//
// # Errors
//
// tool_not_found and pool_not_found, with the nearest name as a hint; invalid_arguments for a name
// that several pools have. An offer fails with exists, rate_limited or invalid_tool_name, and a worker's
// call beyond the limit with queue_full.
package toolcatalog
