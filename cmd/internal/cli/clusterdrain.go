package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// drainLookEvery is the time between two looks at a drain.
	drainLookEvery = 500 * time.Millisecond
	// drainPatience is how long a drain may be blocked, with nothing leaving the node, before the command gives up.
	drainPatience = 20 * time.Second
)

// drainingHost is a node that can drain the nodes of its cluster.
type drainingHost interface {
	backend.ClusterReader
	DrainNode(ctx context.Context, id string) error
	UndoDrain(ctx context.Context, id string) error
}

func (p *program) clusterDrainCommand() *cobra.Command {
	var undo bool
	isMember := func(n members.Node) bool { return n.Member }
	cmd := p.command(&cobra.Command{
		Use:   "drain NODE [--undo]",
		Short: "Move a node's sessions and copies away, so that it may be switched off",
		Long: `Move a node's sessions and its copies of their memory to other nodes, and wait for its jobs. The
command shows what is left, and ends with 0 when the node may be switched off. It fails, and says
why, if the drain stays blocked for 20 seconds.

A drained node stays a member, fails /readyz, and gets no sessions, also after a restart. Neither
Ctrl-C nor a failure ends the drain: run the command again to go on waiting, or pass --undo.`,
		Example: `  snakepit cluster drain n3
  snakepit cluster drain n3 --undo`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: p.completeNode(isMember),
	}, func(ctx context.Context, args []string) error {
		return withHostAs(ctx, p, "this host isn't a node of a cluster", func(ctx context.Context, h drainingHost) error {
			n, err := findNode(ctx, h, args[0], isMember)
			if err != nil {
				return err
			}
			if undo {
				return p.undoDrain(ctx, h, n)
			}
			return withNodeName(p.drainNode(ctx, h, n), n)
		})
	})
	cmd.Flags().BoolVar(&undo, "undo", false, "let the node get sessions and copies again")
	return cmd
}

func (p *program) undoDrain(ctx context.Context, h drainingHost, n members.Node) error {
	if err := h.UndoDrain(ctx, n.ID); err != nil {
		return err
	}
	// The command that follows may give the node sessions, which it takes from its next lease on.
	for end := time.Now().Add(watchTimeout); time.Now().Before(end) && sleep.For(ctx, drainLookEvery); {
		c, err := h.Cluster(ctx)
		if now, _ := c.Node(n.ID); err != nil || now.Status != "draining" {
			break
		}
	}
	return p.printNodeResult(n, "undrained")
}

func (p *program) drainNode(ctx context.Context, h drainingHost, n members.Node) error {
	if err := h.DrainNode(ctx, n.ID); err != nil {
		return err
	}
	said, movedAt := "", time.Now()
	for sleep.For(ctx, drainLookEvery) {
		c, err := h.Cluster(ctx)
		if err != nil {
			return err
		}
		now, _ := c.Node(n.ID)
		at := slices.IndexFunc(c.Warnings, func(w members.Warning) bool { return w.Kind == members.Draining && w.Node == n.ID })
		if now.Drain == "" || at < 0 {
			return errdefs.New(errdefs.Conflict, "the drain of node %q was undone meanwhile, or the node is gone", n.ID)
		}
		news := c.Warnings[at]
		if news.Text != said {
			said = news.Text
			_, _ = fmt.Fprintln(p.stderr, output.Cell(said)) // Progress is no part of the result.
		}
		switch {
		case now.Drain == replicated.DrainDone:
			return p.printNodeResult(n, "drained")
		case now.Drain == replicated.DrainMoving || now.Sessions < n.Sessions || now.Copies < n.Copies:
			n, movedAt = now, time.Now()
		case time.Since(movedAt) >= drainPatience:
			return &errdefs.Error{Reason: errdefs.Conflict, Message: news.Text, Hint: news.Hint}
		}
	}
	return errdefs.Ended(ctx, "while the node was drained; the drain goes on")
}
