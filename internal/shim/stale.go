package shim

import "github.com/snakepit-go/snakepit/internal/proc"

// StaleCgroup is the cgroup of a guard that is gone. No shim ends the processes in it.
type StaleCgroup struct {
	Path   string
	Strays []Stray // the processes that are still in it, or in a cgroup below it
}

// Stray is a process that a worker has left, in its cgroup.
type Stray struct {
	proc.ID

	Command string // for people
	Alive   bool

	file string // the cgroup.procs file that lists it
}
