// Package ruleset names the versions of the rules by which the registry changes. The numbers are
// private, because the value of an exported constant is promised for ever.
package ruleset

const (
	// Records is the version that has records and the claims of call ids. What it stores is format 3.
	Records = 5
	// Memory is the version that has the records of sessions' memory, and copies of sessions. What it
	// stores is format 4.
	Memory = 6
	// Latest is the version that this program knows. It grows with each command, field or limit that a
	// program of the version before doesn't know.
	Latest = Memory
)
