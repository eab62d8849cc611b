package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) sessionsAcceptLossCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "accept-loss ID",
		Short: "Let a session go on without what its hooks have lost",
		Long: `If on_session_save fails when a session's worker has to end, as in a stop, the session's calls fail
from then on. This command lets the session go on: its on_session_restore gets None, and it keeps its
state and its memory. For any other session the command changes nothing. You can ask any node.`,
		Example:           `  snakepit sessions accept-loss ann`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: p.completeSession,
	}, func(ctx context.Context, ids []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.acceptSessionLoss(ctx, e, ids[0]) })
	})
}

// acceptedLoss is what `sessions accept-loss` has done.
type acceptedLoss struct {
	Session string `json:"session" doc:"id of the session"`
	HadLoss bool   `json:"had_loss" doc:"the session had a loss to accept"`
}

func (p *program) acceptSessionLoss(ctx context.Context, e backend.Host, id string) error {
	hadLoss, err := e.AcceptSessionLoss(ctx, id)
	switch {
	case errdefs.ReasonOf(err) == errdefs.SessionNotFound:
		return notAmongSessions(ctx, e, id, err)
	case err != nil:
		return asCancelled(ctx, err)
	case p.json():
		return output.JSON(p.stdout, acceptedLoss{Session: id, HadLoss: hadLoss})
	}
	_, err = fmt.Fprintf(p.stdout, "accepted session=%s had_loss=%t\n", output.Cell(id), hadLoss)
	return err
}
