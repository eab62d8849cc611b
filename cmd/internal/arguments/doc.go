// Package arguments reads the arguments of a call as people type them, by the JSON Schema of
// its tool, and shows the schema as text.
package arguments
