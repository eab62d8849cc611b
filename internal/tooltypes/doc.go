// Package tooltypes reads the types of a tool's arguments and result, in the form that proto/TYPES.md
// describes, and compares two versions of them. The generator of Go clients writes code from these types, and a
// generated client checks the running tools against them.
//
// [TextType.Read] turns a text into a value of its parameter's type, for HTTP, MCP and the command line.
package tooltypes
