// Package input lets a signal end a command that waits for a file or for stdin.
package input
