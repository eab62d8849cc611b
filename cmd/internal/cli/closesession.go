package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) sessionsCloseCommand() *cobra.Command {
	var force, erase bool
	var timeout, idle time.Duration
	var pool string
	var isDryRun bool
	cmd := p.command(&cobra.Command{
		Use:   "close (SESSION... [--force] [--erase] | --idle D [--pool P] [--dry-run]) [--timeout D]",
		Short: "End sessions",
		Long: `End sessions, on whichever node they are, and delete their data. A session's earlier calls finish
first. If they take longer than the pool's queue_timeout, the session stays open, and the command fails.

With --force, the session's waiting and running calls are cancelled. If a tool doesn't stop within
cancel_grace, its worker is replaced.

With --erase, the command also deletes the sessions' jobs, results and records, and returns when no live
node's data directory has their bytes. A node that is down erases them when it's back. The sessions may
be closed already. Logs and earlier backups stay. --timeout then bounds the whole command.

With --idle, the command ends each session that has had no call for that time, and cancels its
stored jobs. A session's idle time begins anew when it moves to another node, and when its host starts,
unless that is a single host after an orderly stop.`,
		Example: `  snakepit sessions close user-1 user-2
  snakepit sessions close user-1 --force
  snakepit sessions close user-1 --erase
  snakepit sessions close --idle 30d --dry-run`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: p.completeSessions,
	}, func(ctx context.Context, ids []string) error {
		switch {
		case idle > 0 && (len(ids) > 0 || force || erase):
			return output.Usagef("--idle chooses the sessions itself: leave their names, --force and --erase out")
		case idle > 0:
			which := idleSessions{idle: idle, pool: pool, isDryRun: isDryRun, timeout: timeout}
			return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.closeIdleSessions(ctx, e, which) })
		case len(ids) == 0:
			return output.Usagef("SESSION is missing; or give --idle a time above zero")
		case pool != "" || isDryRun:
			return output.Usagef("--pool and --dry-run go with --idle")
		case erase:
			return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.eraseSessions(ctx, e, ids, force, timeout) })
		}
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.closeSessions(ctx, e, ids, force, timeout) })
	})
	cmd.Flags().BoolVar(&force, "force", false, "cancel the sessions' calls instead of waiting for them")
	cmd.Flags().BoolVar(&erase, "erase", false, "also delete their jobs, results and records, and wipe the data directories")
	cmd.Flags().Var(&withUnit{seconds{&idle}}, "idle", "end the sessions that have had no call for the time `D`")
	cmd.Flags().StringVar(&pool, "pool", "", "with --idle, only the sessions of pool `P`")
	cmd.Flags().BoolVar(&isDryRun, "dry-run", false, "with --idle, list the sessions, and end none")
	complete(cmd, "pool", p.completePool)
	addSessionTimeout(cmd, &timeout)
	return cmd
}

// closedSession is what `sessions close` has done to one session.
type closedSession struct {
	Session string `json:"session" doc:"the session's id"`
	State   string `json:"state" doc:"closed; with --erase, erased; with --dry-run, idle"`

	PendingNodes []string `json:"pending_nodes,omitempty" doc:"with --erase: the nodes that are down, and erase it when they are back"`
}

// closeSessions ends sessions one after the other. Nothing is closed when one of the names
// is wrong.
func (p *program) closeSessions(ctx context.Context, e backend.Host, ids []string, force bool, timeout time.Duration) error {
	open, err := e.Sessions(ctx, "")
	if err != nil {
		return err
	}
	for _, id := range ids {
		if !slices.ContainsFunc(open, func(s backend.SessionStatus) bool { return s.ID == id }) {
			return noSuchSession(id, open)
		}
	}
	ctx = metadata.AppendToOutgoingContext(ctx, "snakepit-command", "sessions close") // so the host audits it
	end := e.CloseSession
	if force {
		end = e.TerminateSession
	}
	closed := []closedSession{}
	for _, id := range ids {
		bounded, cancel := withSessionTimeout(ctx, timeout)
		err = end(bounded, id)
		cancel()
		if err != nil {
			err = asCancelled(ctx, notClosed(err))
			break
		}
		closed = append(closed, closedSession{Session: id, State: "closed"})
	}
	printErr := p.printClosed(closed)
	if err == nil {
		err = printErr
	}
	return err
}

func (p *program) printClosed(closed []closedSession) error {
	if p.json() {
		return output.JSON(p.stdout, closed)
	}
	for _, s := range closed {
		if _, err := fmt.Fprintf(p.stdout, "%s session=%s\n", s.State, output.Cell(s.Session)); err != nil {
			return err
		}
	}
	return nil
}

func noSuchSession(id string, open []backend.SessionStatus) error {
	e := errdefs.New(errdefs.SessionNotFound, "there is no session %q", id)
	e.Hint = nearest.Hint(id, func(yield func(string) bool) {
		for _, s := range open {
			if !yield(s.ID) {
				return
			}
		}
	})
	if e.Hint == "" {
		e.Hint = "`snakepit sessions` lists them"
	}
	return e
}

// notClosed adds what to do to the error of a session that has calls.
func notClosed(err error) error {
	if errdefs.ReasonOf(err) != errdefs.QueueTimeout {
		return err
	}
	e := *errdefs.Of(err)
	e.Hint = "its calls still run: cancel them with --force"
	return &e
}
