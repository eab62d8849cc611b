package shim

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// Child is a worker's process. Its parent is the shim.
type Child struct {
	client *Client
	worker string
	token  string
	note   string // of a survivor
	limits []Limit
	mark   Mark
	frozen bool // it was frozen when the client attached
	unheld bool // bindChild failed, so the client has no handle of the running process

	mu         sync.Mutex   // guards the fields below
	handle     *proc.Handle // set once, before the Child is handed out
	detached   bool         // it's left to the next host
	ended      bool         // the shim has said so, or has died with it
	sink       Sink         // nil until it's adopted
	queued     []func(Sink)
	delivering bool // a goroutine is delivering to the sink
}

// bind takes the process's pidfd.
func (ch *Child) bind(pidfd, slot int) error {
	if slot < 0 || slot >= Slots {
		_ = unix.Close(pidfd) // nothing was written
		return fmt.Errorf("the shim gave the worker the index %d in its table of workers, which is out of range", slot)
	}
	pinned, err := proc.FromFD(pidfd)
	if err != nil {
		return err
	}
	ch.mark = ch.client.page.at(slot)
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.handle = pinned
	if ch.detached {
		pinned.Close()
		return ErrGone
	}
	return nil
}

// ID names the process, as our PID namespace numbers it. A process that was reaped before the
// client got its pidfd has no start time.
func (ch *Child) ID() proc.ID { return ch.handle.ID() }

// Dead reports whether the process has ended. It asks the kernel, since the shim may list a
// worker whose end it hasn't noticed yet. After Detach it reports false.
func (ch *Child) Dead() bool {
	if ch.handle.Exited(0) {
		return true
	}
	ch.mu.Lock() // exited sets ended before it closes the handle
	defer ch.mu.Unlock()
	return ch.ended
}

// Worker is the id that it was started under.
func (ch *Child) Worker() string { return ch.worker }

// Token is the token in the worker's environment.
func (ch *Child) Token() string { return ch.token }

// Note is the note that the last host had the shim remember. It's empty if there is none, or if the
// worker was spawned by this client.
func (ch *Child) Note() string { return ch.note }

// SetNote has the shim remember up to 16 KiB about the worker for the next host, and returns once the
// shim has the note. It fails with [ErrGone] when the shim has ended, and the worker with it.
func (ch *Child) SetNote(note string) error {
	return ch.client.ask(context.Background(), request{Op: opNote, Worker: ch.worker, Note: note})
}

// Limits says which of the limits that it was spawned with are enforced. It's empty for a
// survivor, and from a shim that is older than limits.
func (ch *Child) Limits() []Limit { return ch.limits }

// Frozen reports whether a survivor was frozen when this client attached: it was marked at the
// end of a lease, and no later lease has thawed it.
func (ch *Child) Frozen() bool { return ch.frozen }

// Mark is its pair of words in the page of marks.
func (ch *Child) Mark() Mark { return ch.mark }

// Signal sends a signal to the worker's group, without waiting.
func (ch *Child) Signal(sig syscall.Signal) {
	_ = ch.client.send(request{Op: opSignal, Worker: ch.worker, Signal: int(sig)}) // if the shim is gone, so is the worker
}

// Kill kills the worker and all that descends from it, without waiting.
func (ch *Child) Kill() {
	_ = ch.client.send(request{Op: opKill, Worker: ch.worker}) // if the shim is gone, so is the worker
}

// Adopt gives a survivor its sink, which gets the survivor's current state at once. It's
// called once.
func (ch *Child) Adopt(sink Sink) {
	ch.mu.Lock()
	ch.sink = sink
	ch.mu.Unlock()
	ch.deliver()
}

func (ch *Child) adopted() bool {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	return ch.sink != nil
}

// enqueue hands a note to the sink, or keeps the note until there is a sink.
func (ch *Child) enqueue(note func(Sink)) {
	ch.mu.Lock()
	ch.queued = append(ch.queued, note)
	ch.mu.Unlock()
	ch.deliver()
}

// deliver hands the queued notes to the sink, unless another goroutine is doing that.
func (ch *Child) deliver() {
	for first := true; ; first = false {
		note, sink := ch.nextQueued(first)
		if note == nil {
			return
		}
		note(sink)
	}
}

func (ch *Child) nextQueued(first bool) (func(Sink), Sink) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	otherDelivers := first && ch.delivering
	if ch.sink == nil || otherDelivers {
		return nil, nil
	}
	ch.delivering = len(ch.queued) > 0
	if !ch.delivering {
		return nil, nil
	}
	note := ch.queued[0]
	ch.queued = ch.queued[1:]
	return note, ch.sink
}

// printed passes output to the sink. Without a sink it's dropped: the survivor's log file has
// it.
func (ch *Child) printed(stream byte, data []byte) {
	if !ch.adopted() {
		ch.Logged(len(data))
		return
	}
	ch.enqueue(func(s Sink) { s.Printed(stream, data) })
}

// Logged says that the host is done with some bytes of what the worker printed. The worker waits
// once [Settings].Window bytes are open. It doesn't block.
func (ch *Child) Logged(bytes int) {
	_ = ch.client.send(request{Op: opLogged, Worker: ch.worker, Bytes: bytes}) // if the shim is gone, so is the worker
}

func (ch *Child) exited(e Exit) {
	ch.mu.Lock()
	ch.ended = true
	ch.mu.Unlock()
	ch.release()
	ch.enqueue(func(s Sink) { s.Exited(e) })
}

// endLost makes sure that a worker whose shim has died ends.
func (ch *Child) endLost(within time.Duration) {
	if ch.handle == nil {
		return // its spawn fails
	}
	if !ch.handle.Exited(within) {
		_ = ch.handle.Signal(unix.SIGKILL) // the pidfd can't reach another process
		ch.handle.Exited(within)
	}
	ch.exited(Exit{Lost: true})
}

// detach closes the pidfd of a worker that is left to the next host.
func (ch *Child) detach() {
	ch.mu.Lock()
	ch.detached = true
	ch.mu.Unlock()
	ch.release()
}

func (ch *Child) release() {
	ch.mu.Lock()
	pinned := ch.handle
	ch.mu.Unlock()
	if pinned != nil {
		pinned.Close()
	}
}
