package upgrade

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/socket"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/sockets"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Successor is the process that takes over from this host.
type Successor struct {
	process   *os.Process
	pid       int
	control   net.Conn
	building  bool // The process builds an environment. Only Start uses this.
	takesPort bool
	rules     uint32   // the newest version of the registry's rules that the process knows
	pools     []string // its Inheritance.Pools; nil if it hasn't stated them

	mu    sync.Mutex // guards phase and stop
	phase phase
	stop  bool // Release sends the successor SIGTERM.
}

// phase says which process has the workers.
type phase int

const (
	phaseWaiting  phase = iota // This host has them until its calls have ended.
	phaseDropped               // This host keeps them, and the successor is killed.
	phaseClaimed               // The successor has them, and this host only closes its files.
	phaseReleased              // The successor has them, and has been told so.
)

// Start starts the new process and waits until it's prepared, for at most prepareTimeout beyond
// the time of its builds, which the envbuilder.Observer of ctx hears of. ctx bounds the whole wait.
// start gets the files that the new process passes to [Inherit]. A process that isn't prepared in
// time is killed.
func Start(ctx context.Context, with Handover, start func(files []*os.File) (*os.Process, error)) (*Successor, error) {
	ours, theirs, err := controlPair()
	if err != nil {
		return nil, err
	}
	defer func() { _ = theirs.Close() }() // the new process has its own
	listener, err := socket.Dup(with.Listener)
	if err != nil {
		return nil, errors.Join(err, ours.Close())
	}
	defer func() { _ = listener.Close() }() // the new process has its own
	files := append([]*os.File{theirs, listener}, with.Locks...)
	for _, l := range with.optional() {
		file, err := socket.Dup(l)
		if err != nil {
			return nil, errors.Join(err, ours.Close())
		}
		defer func() { _ = file.Close() }() // the new process has its own
		files = append(files, file)
	}
	process, err := start(files)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the new process: %w", err), ours.Close())
	}
	_ = theirs.Close() // while it's open here, the new process's death isn't noticed
	next := &Successor{process: process, pid: process.Pid, control: ours}
	if err := next.awaitPrepared(ctx); err != nil {
		next.endBuild()
		next.kill()
		return nil, err
	}
	return next, nil
}

// PID is the id of the successor's process.
func (s *Successor) PID() int { return s.pid }

// TakesPort reports whether the successor has asked for the HTTP port.
func (s *Successor) TakesPort() bool { return s.takesPort }

// Lacks reports whether the successor has stated its pools, and this word isn't among them.
func (s *Successor) Lacks(pool string) bool { return s.pools != nil && !slices.Contains(s.pools, pool) }

// CheckRules fails with version_mismatch if the successor can't open a registry with this version of the rules.
func (s *Successor) CheckRules(level uint32) error {
	if level <= s.rules {
		return nil
	}
	e := errdefs.New(errdefs.VersionMismatch, "the new program is too old to open the registry, whose rules have version %d: this host goes on", level)
	e.Hint = "put the running host's program back, so that a restart finds it; to go back, restore a backup that the earlier version has made"
	return e
}

// awaitPrepared waits for preparedLine, and tells the observer of ctx of the builds before that.
func (s *Successor) awaitPrepared(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { _ = s.control.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	lines := bufio.NewReaderSize(s.control, maxLine)
	for {
		line, err := s.nextLine(ctx, lines)
		if pool, ok := strings.CutPrefix(line, buildingPrefix); ok {
			if err := s.awaitBuilt(ctx, lines, strings.TrimSpace(pool)); err != nil {
				return unfit(err)
			}
			continue
		}
		if refused := refusalIn(line); refused != nil {
			return refused
		}
		s.takesPort = line == preparedForPortLine
		if err == nil && line != preparedLine && !s.takesPort {
			err = fmt.Errorf("it sent %.40q", line)
		}
		if err != nil {
			return unfit(err)
		}
		s.rules, s.pools = statedRules(lines), statedPools(lines)
		return nil
	}
}

// statedRules reads the line of rulesFormat. It doesn't wait, and gives zero without that line.
func statedRules(lines *bufio.Reader) (rules uint32) {
	arrived, _ := lines.Peek(lines.Buffered()) // they are in the buffer
	if _, err := fmt.Sscanf(string(arrived), rulesFormat, &rules); err != nil {
		return 0
	}
	return rules
}

// statedPools reads the line of poolsPrefix. It waits only for the rest of a line that has begun.
func statedPools(lines *bufio.Reader) []string {
	arrived, _ := lines.Peek(lines.Buffered()) // they are in the buffer
	rules, _, hasBegun := strings.Cut(string(arrived), "\n"+poolsPrefix)
	if !hasBegun {
		return nil
	}
	_, _ = lines.Discard(len(rules) + 1) // as above
	line, err := bufio.NewReader(io.LimitReader(lines, maxPoolsLine)).ReadString('\n')
	if err != nil {
		return nil
	}
	return strings.Fields(line)[1:]
}

// awaitBuilt waits for builtLine.
func (s *Successor) awaitBuilt(ctx context.Context, lines *bufio.Reader, pool string) error {
	ended := envbuilder.ObserverOf(ctx)(pool)
	defer ended()
	s.building = true
	for {
		line, err := s.nextLine(ctx, lines)
		switch {
		case err != nil:
			return fmt.Errorf("while it built the environment of pool %s: %w", pool, err)
		case line == builtLine:
			s.building = false
			return nil
		case !strings.HasPrefix(line, buildingPrefix):
			return fmt.Errorf("it sent %.40q", line)
		}
	}
}

// nextLine waits for a line, for at most prepareTimeout. The buffer of lines bounds its length.
func (s *Successor) nextLine(ctx context.Context, lines *bufio.Reader) (string, error) {
	if err := s.control.SetReadDeadline(time.Now().Add(prepareTimeout)); err != nil {
		return "", err
	}
	if ctx.Err() != nil { // The new deadline may have replaced the one that the end of ctx has set.
		return "", context.Cause(ctx)
	}
	line, err := lines.ReadSlice('\n')
	if err != nil {
		return "", cmp.Or(context.Cause(ctx), err)
	}
	return string(line), nil
}

func unfit(why error) error {
	e := errdefs.New(errdefs.StartFailed, "the new process isn't fit to take over: this one goes on (%v)", why)
	e.Hint = "what it said is in the log of this host"
	return e
}

// endBuild asks a process that builds an environment to stop, so that it removes the build's files.
// It returns at the process's death, or after buildStopWait.
func (s *Successor) endBuild() {
	if !s.building || s.process.Signal(syscall.SIGTERM) != nil {
		return
	}
	_ = s.control.SetReadDeadline(time.Now().Add(buildStopWait))
	_, _ = io.Copy(io.Discard, s.control) // returns at its death
}

// Claim gives the workers to the successor. It reports false if the successor was dropped.
func (s *Successor) Claim() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase == phaseWaiting {
		s.phase = phaseClaimed
	}
	return s.phase != phaseDropped
}

// Dropped reports whether End has killed the successor before it got the workers.
func (s *Successor) Dropped() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.phase == phaseDropped
}

// Release tells the successor that everything belongs to it.
// It then sends the port, which it closes, the sessions that have left their homes, and what results writes.
func (s *Successor) Release(port Parcel, sessions []byte, results func(io.Writer) error) error {
	line := goLine
	if slices.Contains(s.pools, takesSessionsWord) {
		line = goWithSessionsLine
	}
	err := sockets.WriteWithFiles(s.control, []byte(line), port.Files)
	port.Close()
	if err != nil {
		err = fmt.Errorf("the process that was to take over, %d, has ended: the workers wait for another host: %w", s.pid, err)
	}
	_ = s.control.SetWriteDeadline(time.Now().Add(resultsWait))
	if s.takesPort {
		_ = port.write(s.control) // The successor does without a parcel that is cut off.
	}
	if line == goWithSessionsLine {
		_ = writeBlock(s.control, sessions) // The successor reports a block that is cut off.
	}
	_ = results(s.control) // the successor reports what is missing
	err = errors.Join(err, s.control.Close())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.phase = phaseReleased
	if s.stop {
		_ = s.process.Signal(syscall.SIGTERM) // it may have ended
	}
	return err
}

// End ends the successor. It reports true if the workers are still this host's; otherwise the
// successor stops them, as at any SIGTERM.
func (s *Successor) End() (dropped bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch s.phase {
	case phaseWaiting:
		s.phase = phaseDropped
		s.kill()
	case phaseClaimed:
		s.stop = true
	case phaseReleased:
		_ = s.process.Signal(syscall.SIGTERM) // it may have ended
	case phaseDropped:
	}
	return s.phase == phaseDropped
}

// kill kills the process and returns when it's dead. The process may not be our child, so kill
// waits until the process's end of the connection closes.
func (s *Successor) kill() {
	_ = s.process.Kill() // it may have ended
	_ = s.control.SetReadDeadline(time.Now().Add(killWait))
	_, _ = io.Copy(io.Discard, s.control) // returns at its death
	_, _ = s.process.Wait()               // reaps it, if it's our child
	_ = s.control.Close()
}
