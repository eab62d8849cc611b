package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) stopCommand() *cobra.Command {
	var force bool
	var timeout time.Duration
	cmd := p.command(&cobra.Command{
		Use:   "stop [--force] [--timeout TIME]",
		Short: "Stop the running host",
		Long: `Stop the running host of the data directory, as Ctrl-C in its terminal would, and wait until its
process has ended. Running calls may finish first, for up to the time of the knob shutdown_timeout.
Unless that knob is set, the host first waits for running stored jobs that aren't idempotent. It serves
meanwhile, and starts no further job. Those jobs and the saves of sessions get stream_timeout together.

If no host is running, the exit code is still 0. The command doesn't stop a host that is embedded in
another program, because that would end the whole program.`,
		Example: `  snakepit stop
  snakepit stop --instance gpu --timeout 30s`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error { return p.stop(ctx, force, timeout) })
	cmd.Flags().BoolVar(&force, "force", false, "cut running calls off, and stop the workers at once")
	cmd.Flags().Var(&seconds{&timeout}, "timeout", "wait for `TIME` at most; then the command fails, and the host goes on stopping")
	complete(cmd, "timeout", cobra.NoFileCompletions)
	return cmd
}

// stopped is what `stop` has done.
type stopped struct {
	DataDir string `json:"data_dir" doc:"the data directory"`
	PID     int    `json:"pid,omitempty" doc:"process id that the host had; absent: none was running"`
	State   string `json:"state" doc:"stopped, or not_running if there was no host"`
}

func (p *program) stop(ctx context.Context, force bool, timeout time.Duration) error {
	if from := p.namesAddress(); from != "" {
		return output.Usagef("stop ends a host on this machine, by its data directory, and %s names one that may be elsewhere: run `snakepit stop` where that host runs, with its --data-dir and --instance", from)
	}
	c, err := p.location()
	if err != nil {
		return err
	}
	place, err := p.placeOf(c)
	if err != nil {
		return err
	}
	dir := place.Dir
	named := p.opts.dataDir != "" || p.opts.instance != ""
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && named {
		return noHost("there is no data directory %s", dir)
	}
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	s := stopping{program: p, dir: dir, force: force}
	if err := s.run(ctx); err != nil {
		return err
	}
	if s.pid == 0 {
		p.noteOthers(place)
	}
	return p.printStopped(stopped{DataDir: dir, PID: s.pid})
}

// noteOthers names the hosts that still run, if the user didn't say which host to stop.
func (p *program) noteOthers(place discover.Place) {
	found, _ := discover.Find(place, p.getenv) // an error says that there's none, or several
	others := found.Others
	if found.Elsewhere {
		others = []discover.Host{found.Host}
	}
	others = slices.DeleteFunc(others, func(h discover.Host) bool { return h.DataDir == "" }) // a private host ends with its program
	if len(others) == 0 || p.json() {
		return
	}
	text := others[0].String()
	if more := len(others) - 1; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	_, _ = fmt.Fprintf(p.stderr, "note: %s still runs; name the host to stop it: %s\n", output.Clean(text), output.Clean(flagFor(others[0]))) // a failed write can't be reported
}

func (p *program) printStopped(s stopped) error {
	s.State = "stopped"
	if s.PID == 0 {
		s.State = "not_running"
	}
	if p.json() {
		return output.JSON(p.stdout, s)
	}
	text := fmt.Sprintf("stopped pid=%d\n", s.PID)
	if s.PID == 0 {
		text = "no host is running in " + output.Clean(s.DataDir) + "\n"
	}
	_, err := fmt.Fprint(p.stdout, text)
	return err
}

// stopping is one run of stop.
type stopping struct {
	*program

	dir   string
	force bool

	pid     int       // of the last host that was stopped
	asked   time.Time // when that host was asked to stop
	unclear time.Time // since when the directory is in use and no live process is recorded
}

const (
	// unclearWait is how long a host may need from its lock to its record.
	unclearWait = 10 * time.Second
	// stopPoll is how often a host that stops is looked at.
	stopPoll = 200 * time.Millisecond
)

// run stops hosts until none has the data directory, since a host that is being upgraded has a successor.
func (s *stopping) run(ctx context.Context) error {
	for {
		if used, err := assembly.InUse(s.dir); err != nil || !used {
			return err
		}
		r, process, err := s.find()
		switch {
		case err != nil:
			return err
		case process == nil:
			if err := s.awaitRecord(ctx); err != nil {
				return err
			}
			continue
		}
		err = s.end(ctx, r, process)
		process.close()
		if err != nil {
			return err
		}
	}
}

// find takes hold of the host's process. The process is nil if the record names no live process.
func (s *stopping) find() (assembly.Record, *hostProcess, error) {
	r, err := latestRecord(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil, nil
	}
	if err != nil {
		return r, nil, err
	}
	if err := s.isClear(r); err != nil {
		return r, nil, err
	}
	process, err := openProcess(r)
	if errors.Is(err, proc.ErrGone) {
		return r, nil, nil
	}
	if err == nil {
		if err = s.mayEnd(r); err != nil {
			process.close()
		}
	}
	return r, process, err
}

// isClear fails unless a record says which process it means.
func (s *stopping) isClear(r assembly.Record) error {
	e := &errdefs.Error{Reason: errdefs.Conflict}
	switch {
	case !files.Same(r.DataDir, s.dir):
		e.Message = fmt.Sprintf("%s is a copy: its host.json is that of %s", s.dir, r.DataDir)
		e.Hint = "name the directory of the host with --data-dir"
	case r.PIDNamespace != proc.PIDNamespace():
		e.Message = fmt.Sprintf("the host runs in another container, as process %d there", r.PID)
		e.Hint = "run `snakepit stop` in that container, or stop the container"
	default:
		return nil
	}
	return e
}

// mayEnd refuses a process that has other work, or that would only be started again.
func (s *stopping) mayEnd(r assembly.Record) error {
	e := &errdefs.Error{Reason: errdefs.Conflict}
	switch {
	case !r.OwnProcess:
		e.Message = fmt.Sprintf("the host runs inside another program, process %d, which would end too", r.PID)
		if line := proc.CommandLine(r.PID); line != "" {
			e.Message += ": " + output.Clip(line)
		}
		e.Hint = "stop the program that embeds the host"
	case !s.asked.IsZero() && r.StartedAt.After(s.asked):
		e.Message = fmt.Sprintf("process %d has ended, and process %d runs a host there since", s.pid, r.PID)
		e.Hint = "a supervisor restarts it: stop it through the supervisor, such as with `systemctl stop`"
	default:
		return nil
	}
	return e
}

// awaitRecord waits a moment for a host that has only just started, or is about to end.
func (s *stopping) awaitRecord(ctx context.Context) error {
	if s.unclear.IsZero() {
		s.unclear = time.Now()
	}
	if time.Since(s.unclear) > unclearWait {
		e := errdefs.New(errdefs.Conflict, "a host is using %s, but there is no host.json in it to identify its process", s.dir)
		e.Hint = "if a Go program embeds the host, stop that program; if the host is still starting, try again"
		return e
	}
	select {
	case <-time.After(askAgain):
		return nil
	case <-ctx.Done():
		return s.gaveUp(ctx, 0)
	}
}

// end asks a process to stop and waits until it has ended. A host that stops already isn't asked
// again: the second signal cuts its calls off, which is what force wants.
func (s *stopping) end(ctx context.Context, r assembly.Record, process *hostProcess) error {
	s.pid = r.PID
	s.asked = time.Now()
	s.unclear = time.Time{}
	ask := s.force || !r.Stopping
	view := s.watchCalls(ctx, r)
	defer view.end()
	hasNamedJobs := s.force || s.json()
	for {
		if ask {
			if err := process.terminate(); err != nil && !errors.Is(err, proc.ErrGone) {
				e := errdefs.Wrap(errdefs.Conflict, err, "process %d can't be stopped", r.PID)
				e.Hint = "do it as the user that runs it, or as root"
				return e
			}
		}
		if process.exited(stopPoll) {
			return nil
		}
		if ctx.Err() != nil {
			return s.gaveUp(ctx, r.PID)
		}
		hasNamedJobs = hasNamedJobs || s.nameAwaitedJobs(view)
		view.show(ctx)
		ask = s.force // signals that come together count as one
	}
}

// gaveUp returns the error for a wait that has timed out or was cancelled.
func (s *stopping) gaveUp(ctx context.Context, pid int) error {
	e := errdefs.New(errdefs.Cancelled, "the wait was interrupted")
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		e = errdefs.New(errdefs.Deadline, "the host hasn't ended in time")
	}
	if pid != 0 {
		e.Message += fmt.Sprintf(": process %d goes on stopping", pid)
		e.Hint = "`snakepit stop` waits for it again, and --force cuts its running calls off"
	}
	return e
}
