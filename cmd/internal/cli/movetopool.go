package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// poolMoveFlags are the flags by which `sessions move` moves sessions between pools.
type poolMoveFlags struct{ from, to string }

func (f *poolMoveFlags) addTo(cmd *cobra.Command, p *program) {
	cmd.Flags().StringVar(&f.to, "pool", "", "move to pool `P`, and not to a node")
	cmd.Flags().StringVar(&f.from, "from-pool", "", "with --pool, move all sessions of pool `P`")
	complete(cmd, "pool", p.completePool)
	complete(cmd, "from-pool", p.completePool)
}

func (f *poolMoveFlags) checkArgs(cmd *cobra.Command, args []string) error {
	switch {
	case f.to == "" && f.from == "":
		return cobra.ExactArgs(2)(cmd, args)
	case f.to == "":
		return errors.New("--from-pool needs --pool, the pool to which the sessions go")
	case f.from != "" && len(args) == 0, f.from == "" && len(args) == 1:
		return nil
	}
	return errors.New("--pool takes either one SESSION or --from-pool, and no NODE")
}

// movedToPool is what `sessions move --pool` has done with one session.
type movedToPool struct {
	From    string `json:"from" doc:"the pool that had the session"`
	Moved   bool   `json:"moved" doc:"false if the session was already in that pool"`
	Session string `json:"session" doc:"the session's id"`
	To      string `json:"to" doc:"the pool that has it now"`
}

// moveToPool moves the named session, or all sessions of a pool. Of those, it goes on after a session that stays.
func (p *program) moveToPool(ctx context.Context, e backend.Host, named []string, pools poolMoveFlags, timeout time.Duration) error {
	if pools.from == "" {
		return p.moveOneToPool(ctx, e, named[0], pools.to, timeout)
	}
	all, err := e.Sessions(ctx, "") // The pool may be gone.
	if err != nil {
		return err
	}
	var first error
	found, stayed := 0, 0
	for _, s := range all {
		if s.Pool != pools.from {
			continue
		}
		found++
		err := p.moveOneToPool(ctx, e, s.ID, pools.to, timeout)
		switch reason := errdefs.ReasonOf(err); {
		case ctx.Err() != nil:
			return asCancelled(ctx, ctx.Err())
		case err == nil, reason == errdefs.SessionNotFound, reason == errdefs.SessionExpired:
			continue
		case first == nil:
			first = err
		}
		stayed++
	}
	if found == 0 {
		_, err = fmt.Fprintf(p.stderr, "pool %s has no sessions\n", output.Cell(pools.from))
		return err
	}
	if first != nil {
		return fmt.Errorf("%d of %d sessions stay in pool %s; the first: %w", stayed, found, output.Cell(pools.from), first)
	}
	return nil
}

func (p *program) moveOneToPool(ctx context.Context, e backend.Host, id, to string, timeout time.Duration) error {
	audited, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(ctx, "snakepit-command", "sessions move"), timeout)
	defer cancel()
	from, err := e.MoveSessionToPool(audited, id, to)
	switch {
	case err != nil:
		return asCancelled(ctx, err)
	case p.json():
		return output.JSONLine(p.stdout, movedToPool{From: from, Moved: from != to, Session: id, To: to})
	case from == to:
		_, err = fmt.Fprintf(p.stdout, "already there session=%s pool=%s\n", output.Cell(id), output.Cell(to))
		return err
	}
	return p.printMoved(id, from, to, true)
}
