// Package upload turns what isn't a JSON body into a tool's arguments and chunks: a query, a multipart
// form, or a raw file. These have no types of their own, so the tool's types decide what a text means.
// A text that fits no type is passed on as it is, and the worker lists it with the other faults.
//
// # Errors
//
// Errors are refusals of package web. A [Chunks] gives io.EOF only after a body that was whole, so a
// tool never takes a part of an upload for all of it.
package upload
