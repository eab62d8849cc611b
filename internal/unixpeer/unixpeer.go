// Package unixpeer tells which process is at the other end of a Unix socket.
package unixpeer

// Peer is a process and its user.
type Peer struct{ PID, UID int }
