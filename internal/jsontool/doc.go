// Package jsontool is a tool as callers that speak JSON see it: its schemas, arguments and
// results. The HTTP API and the MCP server share it.
//
// # Concurrency
//
// It has no state.
//
// # Errors
//
// invalid_arguments and invalid_result. A schema that can't be used counts as one that allows all.
package jsontool
