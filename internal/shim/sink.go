package shim

import (
	"errors"
	"fmt"
)

// Sink gets what happens to one worker, in order and one call at a time. Most calls come from the
// goroutine that serves every worker, so the methods must not block.
type Sink interface {
	// Printed gets what the worker printed; data is the sink's.
	Printed(stream byte, data []byte)
	// Stopped says that a signal from outside has stopped the worker, or that it goes on.
	Stopped(stopped bool)
	// Frozen says that the end of the lease has stopped the worker, or that it goes on.
	Frozen(frozen bool)
	// Exited says that the worker's process is reaped. Nothing comes after it.
	Exited(e Exit)
}

// DropSink is a [Sink] that is also told of output that it didn't get.
type DropSink interface {
	// Dropped says how many bytes are missing before what is printed next. It must not block.
	Dropped(bytes int)
}

// ErrGone says that the shim has ended, or that this host has detached from it.
var ErrGone = errors.New("the shim, which is the workers' parent process, has ended")

// AttachedError says that the shim has a live host already.
type AttachedError struct {
	PID  int    // the attached host's pid; zero if it can't be seen from the shim's PID namespace
	Heir bool   // the attached host is another host, which took over while the caller's host was dead
	Kept []Kept // its workers, when it has adopted them
}

// Kept is a worker that another host has adopted.
type Kept struct {
	Worker string
	Token  string
	Note   string // the note that its last host left with the shim
}

func (e *AttachedError) Error() string {
	if e.PID == 0 {
		return "another host has the workers"
	}
	return fmt.Sprintf("process %d has the workers", e.PID)
}

// spawnError is the shim's reason why a process couldn't be started.
type spawnError struct {
	text  string
	errno error // nil unless the error comes from the system
}

func (e *spawnError) Error() string { return e.text }
func (e *spawnError) Unwrap() error { return e.errno }
