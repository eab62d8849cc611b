// Package arguments (not for users) reads the arguments of a call as people type them, by the JSON Schema of
// its tool, and shows the schema as text.
//
// Its exported names stay for the releases' sake, and none are added.
package arguments
