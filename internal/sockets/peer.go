package sockets

// Peer is a process and its user.
type Peer struct{ PID, UID int }
