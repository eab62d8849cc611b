package plugin

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// spawner forks workers: from the shim where there is one, else from this process.
type spawner interface {
	// run ends with ctx and kills the processes that still run. Once it begins to end, nothing
	// is forked any more. No process is left when it returns.
	run(ctx context.Context) error
	// start forks p's command. From then on p gets the process's output and its end.
	start(ctx context.Context, p *process) (child, error)
	// recover finds the processes of an earlier host in its shims, and the records of the processes
	// that another host has taken over. It's called before run.
	recover(ctx context.Context) (ours []foundProcess, theirs []ledger.Record, err error)
	// takeOver takes over the shims of another host that is dead. After an error this host has none of
	// them.
	takeOver(ctx context.Context, e DeadHost) ([]foreignShim, error)
	// leave detaches from every process, so that another host can attach within the grace. It ends
	// adopted processes, because the next host wouldn't find them. Nothing is forked any more.
	leave(grace time.Duration) error
	// lease sets until when a host may run what is bound to a session. The deadline is an instant of
	// CLOCK_BOOTTIME in nanoseconds, and zero means for ever.
	lease(deadline int64) error
	// environ returns the variables that tell a worker whether a shim is its parent.
	environ() []string
}

// foreignShim is a dead host's shim that this host has taken over. Its workers stay frozen or
// marked as they are, under a lease that has ended, until keep, end or release is called.
type foreignShim struct {
	found   []foundProcess
	keep    func(ctx context.Context) error // makes the shim this host's own, under this host's lease
	end     func()                          // ends the shim and its processes, and waits until they're gone
	release func()                          // detaches, so that the processes wait for a host again
}

// child is a process as its parent sees it. Its signals reach this process or none, even after
// its pid is used again.
type child interface {
	identity() driver.Process
	signal(sig signal) // signals its group
	kill()             // sends SIGKILL to its group and to whatever else is known to descend from it
}

// childOfShim is a child whose parent is the shim. shim.Child explains the methods.
type childOfShim interface {
	Logged(bytes int)
	SetNote(note string) error
	Mark() shim.Mark
}

// The streams of a process.
const (
	stdoutStream byte = 1
	stderrStream byte = 2
)

func errStopped() error { return errdefs.New(errdefs.Draining, "the host has stopped") }
