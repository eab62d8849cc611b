package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) sessionsCopyCommand() *cobra.Command {
	var timeout time.Duration
	cmd := p.command(&cobra.Command{
		Use:   "copy FROM TO [--timeout D]",
		Short: "Open a session as a copy of another",
		Long: `Open the session TO with the settings, the state and the memory of the session FROM. From then on the
two are independent. The copy shares the stored chunks of FROM, so it takes no further room until it
changes. If the adapter has on_session_save, the hook runs for FROM, and TO is restored from its result.
You can ask any node.

The earlier calls of FROM finish first, and are in the copy. If they take longer than the pool's
queue_timeout, nothing is copied, and the command fails. It also fails if TO is open.`,
		Example:           `  snakepit sessions copy ann ann-2`,
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: p.completeSession,
	}, func(ctx context.Context, ids []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.copySession(ctx, e, ids[0], ids[1], timeout) })
	})
	addSessionTimeout(cmd, &timeout)
	return cmd
}

func addSessionTimeout(cmd *cobra.Command, timeout *time.Duration) {
	cmd.Flags().Var(&seconds{timeout}, "timeout", "take at most `D` for a session, in place of the knob call_timeout")
	complete(cmd, "timeout", cobra.NoFileCompletions)
}

// withSessionTimeout leaves the deadline to the host if timeout is zero.
func withSessionTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, timeout)
}

// copiedSession is what `sessions copy` has done.
type copiedSession struct {
	Session string `json:"session" doc:"the id of the session that was copied"`
	To      string `json:"to" doc:"the copy's id"`
}

func (p *program) copySession(ctx context.Context, e backend.Host, from, to string, timeout time.Duration) error {
	audited, cancel := withSessionTimeout(metadata.AppendToOutgoingContext(ctx, "snakepit-command", "sessions copy"), timeout)
	defer cancel()
	err := e.CopySession(audited, from, to)
	switch {
	case errdefs.ReasonOf(err) == errdefs.SessionNotFound:
		return notAmongSessions(ctx, e, from, err)
	case err != nil:
		return asCancelled(ctx, err)
	case p.json():
		return output.JSON(p.stdout, copiedSession{Session: from, To: to})
	}
	_, err = fmt.Fprintf(p.stdout, "copied session=%s to=%s\n", output.Cell(from), output.Cell(to))
	return err
}
