package shim

import (
	"errors"
	"os"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// reap deals with every child that has ended or was stopped.
func (s *shim) reap() {
	for {
		pid, _ := waitID(unix.P_ALL, 0, unix.WEXITED|unix.WNOWAIT)
		switch {
		case pid == 0:
			s.noteStops()
			return
		case s.byPID[pid] == nil:
			_, _ = unix.Wait4(pid, nil, unix.WNOHANG, nil) // a stray: no host knows of it
		default:
			s.reapWorkers(s.exitedWorkers())
		}
	}
}

func (s *shim) noteStops() {
	for {
		pid, stopped := waitID(unix.P_ALL, 0, unix.WSTOPPED|unix.WCONTINUED)
		if pid == 0 {
			return
		}
		if c := s.byPID[pid]; c != nil {
			c.stateChanged(stopped)
		}
	}
}

// exitedWorkers are the workers whose leaders have ended with all their threads.
func (s *shim) exitedWorkers() []*child {
	var out []*child
	for pid, c := range s.byPID {
		if got, _ := waitID(unix.P_PID, pid, unix.WEXITED|unix.WNOWAIT); got == pid {
			out = append(out, c)
		}
	}
	return out
}

// childChange is how siginfo_t begins for SIGCHLD.
type childChange struct {
	signo, errno, code int32
	_                  [unsafe.Sizeof(uintptr(0))/4 - 1]int32 // the union that follows is aligned to a word
	pid                int32
}

const cldStopped = 5 // CLD_STOPPED; 6 is CLD_CONTINUED

// waitID looks, without waiting, for a child in one of the states. pid is zero if there is no such
// child.
func waitID(which, id, options int) (pid int, stopped bool) {
	for {
		var info unix.Siginfo
		err := unix.Waitid(which, id, &info, options|unix.WNOHANG, nil)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return 0, false
		}
		w := (*childChange)(unsafe.Pointer(&info)) //nolint:gosec // its first fields, as the kernel lays them out
		return int(w.pid), w.code == cldStopped
	}
}

// reapWorkers kills what is left of workers whose leaders have ended, and then reaps the
// leaders. Until a leader is reaped, no other group can have its number.
func (s *shim) reapWorkers(dead []*child) {
	oom := s.oom.look()
	for _, c := range dead {
		c.cgroup.kill()
		_ = unix.Kill(-c.pid, unix.SIGKILL) // the group may be empty
	}
	left := s.sweep(dead)
	for _, c := range dead {
		c.reapLeader(left[c], oom)
	}
}

// sweepTime is how long the shim waits for the end of a dead worker's descendants, so that the
// host hears of the worker's end after theirs.
const sweepTime = 50 * time.Millisecond

// sweep kills what dead workers left behind, and returns how many processes that were.
func (s *shim) sweep(dead []*child) map[*child]int {
	left := map[*child]int{}
	seen := map[proc.ID]bool{}
	begun := time.Now()
	// Bounded, since a worker may fork faster than it's killed, and the other workers wait meanwhile.
	again := true
	for again && time.Since(begun) < 10*sweepTime {
		t, err := s.readTable()
		if err != nil {
			_ = logError(err)
			return left
		}
		again = false
		for _, c := range dead {
			found, dying := t.killOf(c, seen)
			left[c] += found
			awaitDying := dying && time.Since(begun) < sweepTime
			// New processes may have forked meanwhile.
			again = again || found > 0 || awaitDying
		}
	}
	return left
}

// killOf kills the live processes of a worker. It returns how many of them are new in seen,
// and whether others are still about to end.
func (t *processTable) killOf(c *child, seen map[proc.ID]bool) (found int, dying bool) {
	for _, p := range t.below(c) {
		switch {
		case p.Dead():
			continue
		case !seen[p.ID]:
			seen[p.ID] = true
			found++
		case p.State != 'D':
			dying = true
		}
		proc.Kill(p.ID)
	}
	return found, dying
}

// reapLeader reaps the leader of a worker of which nothing else is left.
func (c *child) reapLeader(left int, oom bool) {
	var status unix.WaitStatus
	for {
		_, err := unix.Wait4(c.pid, &status, 0, nil)
		if !errors.Is(err, unix.EINTR) {
			break
		}
	}
	delete(c.shim.byPID, c.pid)
	c.exit = newExit(c, status, left, oom)
	c.clearFrozen()
	c.boundOutput()
	c.finishIfDone()
}

func newExit(c *child, status unix.WaitStatus, left int, oom bool) *event {
	e := &event{Event: eventExit, Worker: c.id, Status: uint32(status), Left: left}
	if c.killed || !status.Signaled() || status.Signal() != unix.SIGKILL {
		return e
	}
	e.OOM = oom
	if c.cgroup.overMemory() {
		e.Over = LimitMemory
	}
	return e
}

// boundOutput sets how long a dead worker's pipes are still read, since a descendant may hold
// them open. What the pipes hold by then is read however long that takes.
func (c *child) boundOutput() {
	if c.reading == 0 {
		return
	}
	deadline := time.Now().Add(drainTime)
	for _, pipe := range c.pipes {
		_ = pipe.SetReadDeadline(deadline) // it may have ended, and be closed
	}
	c.flow.widen()
	c.finishIfDiskHangs()
}

// finishIfDiskHangs reports a dead worker's exit without the rest of its output once a write to its log has
// taken diskTime. Readers that only wait for a CPU or for the host are waited for.
func (c *child) finishIfDiskHangs() {
	begun := c.logWritesBegun.Load()
	time.AfterFunc(diskTime, func() {
		c.shim.tasks <- func() {
			switch {
			case c.reading == 0:
			case c.logWritesEnded.Load() < begun:
				c.finish()
			default:
				c.finishIfDiskHangs()
			}
		}
	})
}

func (c *child) pipeEnded() {
	c.reading--
	c.finishIfDone()
}

func (c *child) finishIfDone() {
	if c.exit != nil && c.reading == 0 {
		c.finish()
	}
}

// finish reports the worker's exit, once its process is reaped and all of its output was
// forwarded.
func (c *child) finish() {
	s := c.shim
	if s.workers[c.id] != c {
		return // it's done already
	}
	delete(s.workers, c.id)
	c.flow.reset(0)
	if s.host != nil {
		c.reportDropped(s.host)
	}
	s.freeSlots = append(s.freeSlots, c.slot)
	c.pidfd.drop()
	c.cgroup.remove()
	c.forkSocket.close()
	s.send(c.exit)
}

// oomWatch notices when the system has killed for want of memory.
type oomWatch struct{ kills string }

// look reports whether the counter has grown since the last call.
func (o *oomWatch) look() bool {
	b, err := os.ReadFile("/proc/vmstat")
	return err == nil && o.compare(string(b))
}

// compare reads from vmstat how often the system has killed for want of memory, and reports whether
// that count has changed since the last call.
func (o *oomWatch) compare(vmstat string) bool {
	_, after, ok := strings.Cut("\n"+vmstat, "\noom_kill ")
	if !ok {
		return false
	}
	now, _, _ := strings.Cut(after, "\n")
	changed := o.kills != "" && now != o.kills
	o.kills = now
	return changed
}
