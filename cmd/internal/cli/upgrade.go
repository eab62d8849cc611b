package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) upgradeCommand() *cobra.Command {
	var isForced bool
	cmd := p.command(&cobra.Command{
		Use:   "upgrade [--force]",
		Short: "Let a new process take over the running host",
		Long: `Start a new process of the host, and let it take over. The new process runs the program at the same
path, which may now be a newer version, with the same command line, environment and data directory.

Workers keep their memory, and sessions keep their state. New calls of Go clients and commands wait
for the new process, and their running calls are resumed by it. A call that can't be resumed may
finish within the knob upgrade_wait. The HTTP port refuses no request, and the old process stays until
its last HTTP connection has ended.

The command fails, and nothing changes, if the new process can't take over: its configuration is wrong,
a trial worker of a changed pool doesn't start, or on_session_save fails in a worker that has to end.
The trial worker gets no GPU, and runs beside the old workers. So pass --force for a pool that needs a
GPU, or a port that its old workers hold. If its workers then can't start, no host is left. --force also
gives up what a failing on_session_save keeps. It never passes over a syntax error, a missing module or
class, or a tool that the SDK refuses.

If the new process has to build a Python environment, the command waits for that, and the running
host goes on serving. It also waits so for the running stored jobs of each pool that has changed, and
starts no further ones there. Ctrl-C ends either wait, and nothing changes.

The command prints the new pid once the new process serves. Sending SIGUSR2 to the host starts an
upgrade too.`,
		Example:           `  snakepit upgrade`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.upgrade(ctx, e, isForced) })
	})
	cmd.Flags().BoolVar(&isForced, "force", false, "go on although a trial worker or a save hook fails")
	return cmd
}

// upgraded is what `upgrade` has done.
type upgraded struct {
	OldPID int `json:"old_pid" doc:"process id of the old host"`
	PID    int `json:"pid" doc:"process id of the new host"`
}

func (p *program) upgrade(ctx context.Context, e backend.Host, isForced bool) error {
	before, err := e.Status(ctx)
	if err != nil {
		return err
	}
	if isForced && before.DataDir != "" { // A host without a data directory refuses any upgrade.
		undo, err := adaptercode.Force(before.DataDir)
		if err != nil {
			e := errdefs.Wrap(errdefs.PermissionDenied, err, "--force can't write to the host's data directory, and no upgrade has begun")
			e.Hint = "run the command on the host's machine, as the host's user"
			return e
		}
		defer undo()
	}
	stopShowing := p.showBuilds(ctx, e)
	pid, err := e.Upgrade(ctx)
	stopShowing()
	if err != nil {
		return err
	}
	for _, warning := range adaptercode.ReadWarnings(before.DataDir, pid) {
		_, _ = fmt.Fprintln(p.stderr, "warning:", output.Clean(warning))
	}
	_, _ = fmt.Fprintf(p.stderr, "process %d takes over once the running calls have ended or can be handed over …\n", pid)
	after, err := p.awaitUpgrade(ctx, e, before.PID)
	switch {
	case errdefs.ReasonOf(err) == errdefs.HostUnreachable:
		e := errdefs.Wrap(errdefs.HostUnreachable, err, "the new host, process %d, doesn't answer", pid)
		e.Hint = "the host's log says why; if its workers couldn't start, fix the cause and run `snakepit serve` again"
		return e
	case err != nil:
		return err
	case after.PID != pid:
		return errdefs.New(errdefs.StartFailed, "the upgrade has started process %d, but process %d is serving", pid, after.PID)
	case p.json():
		return output.JSON(p.stdout, upgraded{before.PID, after.PID})
	}
	_, err = fmt.Fprintf(p.stdout, "upgraded old_pid=%d pid=%d\n", before.PID, after.PID)
	return err
}

// awaitUpgrade is awaitNextHost for an upgrade of any length. A connection that has failed only after a long
// wait was in the listener's queue. So a process still has that listener, and a new connection may reach it.
func (p *program) awaitUpgrade(ctx context.Context, e backend.Host, old int) (backend.Status, error) {
	const longWait = 15 * time.Second
	began := time.Now()
	st, err := awaitNextHost(ctx, e, old)
	for errdefs.ReasonOf(err) == errdefs.HostUnreachable && time.Since(began) > longWait {
		began = time.Now()
		err = p.withHost(ctx, func(ctx context.Context, e backend.Host) (err error) {
			st, err = awaitNextHost(ctx, e, old)
			return err
		})
	}
	return st, err
}

// awaitNextHost returns the status of the host that follows the host with the pid old. The old host
// may answer for a moment yet. Then the next host answers, as soon as it serves.
func awaitNextHost(ctx context.Context, e backend.Host, old int) (backend.Status, error) {
	for {
		st, err := e.Status(ctx)
		if err != nil || st.PID != old {
			return st, err
		}
		select {
		case <-time.After(askAgain):
		case <-ctx.Done():
			return st, ctx.Err()
		}
	}
}

const askAgain = 20 * time.Millisecond
