// Package tooltypes reads the types of a tool's arguments and result, in the form that proto/TYPES.md
// describes, and compares two versions of them. The generator of Go clients writes code from these types, and a
// generated client checks the running tools against them.
//
// [ParseNumber] and [Finite] deal with the numbers that JSON doesn't allow: those that people write in queries,
// forms and URIs, and those that aren't finite.
package tooltypes
