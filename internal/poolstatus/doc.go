// Package poolstatus has the plain values by which a pool tells of itself, its workers and its events. The engine fills
// them in, and the doors and the command line show them.
package poolstatus
