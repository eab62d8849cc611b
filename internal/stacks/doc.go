// Package stacks reads the stacks of Python workers, from faulthandler's text and from the
// wire, and finds a tool's frames in them.
//
// # Concurrency
//
// It has no state.
//
// # Errors
//
// No function fails. A line or stack that can't be read is left out.
package stacks
