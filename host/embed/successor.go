package embed

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// successor is the process that takes over from this host.
type successor struct {
	process *os.Process
	pid     int
	control net.Conn

	mu    sync.Mutex // guards phase and stop
	phase phase
	stop  bool // it's to end as soon as it has taken over
}

// phase says whose the workers are.
type phase int

const (
	phaseWaiting  phase = iota // this host's, until its calls have ended
	phaseDropped               // this host's: the successor is killed
	phaseClaimed               // the successor's: this host only closes its files
	phaseReleased              // the successor's, and it knows it
)

// awaitPrepared waits for preparedLine, for at most prepareTimeout. ctx bounds it too.
func (n *successor) awaitPrepared(ctx context.Context) error {
	if err := n.control.SetReadDeadline(time.Now().Add(prepareTimeout)); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = n.control.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	line, err := bufio.NewReader(n.control).ReadString('\n')
	if err == nil && line != preparedLine {
		err = fmt.Errorf("it sent %.40q", line)
	}
	if err != nil {
		e := errdefs.New(errdefs.StartFailed, "the new process isn't fit to take over: this one goes on (%v)", err)
		e.Hint = "what it said is in the log of this host"
		return e
	}
	return nil
}

// claim gives the workers to the successor. It reports false if the successor was dropped.
func (n *successor) claim() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.phase == phaseWaiting {
		n.phase = phaseClaimed
	}
	return n.phase != phaseDropped
}

func (n *successor) dropped() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.phase == phaseDropped
}

// release tells the successor that everything belongs to it.
func (n *successor) release() error {
	_, err := n.control.Write([]byte(goLine))
	if err != nil {
		err = fmt.Errorf("the process that was to take over, %d, has ended: the workers wait for another host: %w", n.pid, err)
	}
	err = errors.Join(err, n.control.Close())
	n.mu.Lock()
	defer n.mu.Unlock()
	n.phase = phaseReleased
	if n.stop {
		_ = n.process.Signal(syscall.SIGTERM) // it may have ended
	}
	return err
}

// end ends the successor. It reports true if the workers are still this host's; otherwise the
// successor stops them, as at any SIGTERM.
func (n *successor) end() (dropped bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch n.phase {
	case phaseWaiting:
		n.phase = phaseDropped
		n.kill()
	case phaseClaimed:
		n.stop = true
	case phaseReleased:
		_ = n.process.Signal(syscall.SIGTERM) // it may have ended
	case phaseDropped:
	}
	return n.phase == phaseDropped
}

// kill kills the process and returns when it's dead. It may not be our child, so that its end is
// seen by its end of the connection.
func (n *successor) kill() {
	_ = n.process.Kill() // it may have ended
	_ = n.control.SetReadDeadline(time.Now().Add(killWait))
	_, _ = io.Copy(io.Discard, n.control) // returns at its death
	_, _ = n.process.Wait()               // reaps it, if it's our child
	_ = n.control.Close()
}
