// Package mcpserver offers a host's tools by the Model Context Protocol, on standard input and output
// or over HTTP. github.com/modelcontextprotocol/go-sdk, the official SDK, speaks the protocol.
//
// This package isn't meant for use outside this module. Its names are kept, and none are added.
//
// # Concurrency
//
// ServeStdio and Endpoint.Run own the goroutines that follow the tools, run calls and close sessions.
//
// # Errors
//
// The error of a call is a result with isError, so that a model can read it.
package mcpserver
