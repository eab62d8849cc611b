package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// moveTimeout is how long a session's running calls may take to end before it moves.
const moveTimeout = 30 * time.Second

func (p *program) sessionsMoveCommand() *cobra.Command {
	timeout := moveTimeout
	var pools poolMoveFlags
	cmd := p.command(&cobra.Command{
		Use:   "move SESSION NODE [--timeout D]",
		Short: "Move a session to another node of the cluster, or to another pool",
		Long: `Move a session to another node, with its state and with what the adapter saves in
on_session_save. Any node can be asked. No call fails: running calls finish first, new ones wait
and run on the new node. If a running call takes longer than --timeout, the session stays.

NODE is a node's name, its id, or the unique beginning of its id. The node must be up, and have
the session's pool and room in it. A session with availability local never moves.

With --pool in place of NODE, the session stays on its node and goes to that pool, with its state,
its memory and its hooks' data. This needs no cluster. A worker with that pool's code first tries to
load the memory, and if it can't, the session stays. So does a session with stored jobs that haven't
ended. With --from-pool in place of SESSION, all sessions of that pool move, even if the pool is gone.`,
		Example: `  snakepit sessions move user-1 n3
  snakepit sessions move user-1 n3 --timeout 5m
  snakepit sessions move user-1 --pool canary
  snakepit sessions move --from-pool canary --pool stable`,
		Args:              pools.checkArgs,
		ValidArgsFunction: p.completeMove,
	}, func(ctx context.Context, args []string) error {
		if pools.to != "" {
			return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.moveToPool(ctx, e, args, pools, timeout) })
		}
		return p.withNode(ctx, func(ctx context.Context, h backend.Node) error {
			return p.moveSession(ctx, h, args[0], args[1], timeout)
		})
	})
	pools.addTo(cmd, p)
	cmd.Flags().Var(&seconds{&timeout}, "timeout", "wait at most `D` for its running calls to end (default 30s)")
	complete(cmd, "timeout", cobra.NoFileCompletions)
	return cmd
}

// takesSessions reports whether a node may get sessions.
func takesSessions(n members.Node) bool { return n.Member && n.Status == "up" }

func (p *program) moveSession(ctx context.Context, h backend.Node, session, word string, timeout time.Duration) error {
	c, err := h.Cluster(ctx)
	if err != nil {
		return err
	}
	to, err := matchNode(c, word, takesSessions)
	if err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	from, err := h.MoveSession(bounded, session, to.ID)
	if err != nil {
		return asCancelled(ctx, unmoved(err, &c))
	}
	moved := from != to.ID
	return p.printMoved(session, nodeName(&c, from), nodeName(&c, to.ID), moved)
}

// movedSession is what `sessions move` has done.
type movedSession struct {
	From    string `json:"from" doc:"name of the node that had the session; its id if two nodes have the same name"`
	Moved   bool   `json:"moved" doc:"false if the session was already on that node"`
	Session string `json:"session" doc:"the session's id"`
	To      string `json:"to" doc:"node that has it now"`
}

func (p *program) printMoved(session, from, to string, moved bool) error {
	if p.json() {
		return output.JSON(p.stdout, movedSession{from, moved, session, to})
	}
	var err error
	if moved {
		_, err = fmt.Fprintf(p.stdout, "moved session=%s from=%s to=%s\n", output.Cell(session), output.Cell(from), output.Cell(to))
	} else {
		_, err = fmt.Fprintf(p.stdout, "already there session=%s node=%s\n", output.Cell(session), output.Cell(to))
	}
	return err
}

// nodeName is what people call the node of an id.
func nodeName(c *members.Cluster, id string) string {
	if n, known := c.Node(id); known {
		return c.Reference(n)
	}
	return id
}

// unmoved rewords the error of a session that wasn't moved. It adds the names of nodes, and what to
// do.
func unmoved(err error, c *members.Cluster) error {
	var e *errdefs.Error
	if !errors.As(err, &e) {
		return err
	}
	out := *e
	for _, n := range c.Nodes {
		if n.Name != "" && n.Name != n.ID {
			out.Message = strings.ReplaceAll(out.Message, fmt.Sprintf("node %q", n.ID), "node "+n.Name+" ("+n.ID+")")
			out.Message = strings.ReplaceAll(out.Message, "node "+n.ID, "node "+n.Name+" ("+n.ID+")")
		}
	}
	if out.Hint == "" {
		hints := map[errdefs.Reason]string{
			errdefs.Deadline:        "a move waits for the session's calls, its save hook and its checkpoint: wait longer with --timeout",
			errdefs.HostUnreachable: "`snakepit cluster status` shows the nodes that answer, `snakepit sessions` which node has a session",
		}
		out.Hint = hints[out.Reason]
	}
	return &out
}

// completeMove completes a session, then a node.
func (p *program) completeMove(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return p.completeNode(takesSessions)(cmd, args[1:], word)
	}
	return p.completeSessions(cmd, args, word)
}

// completeSessions completes the ids of sessions, each once.
func (p *program) completeSessions(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var found []cobra.Completion
	p.onLive(cmd, func(ctx context.Context, e backend.Host) error {
		list, err := e.Sessions(ctx, "")
		for _, s := range list {
			if strings.HasPrefix(s.ID, word) && !slices.Contains(args, s.ID) {
				found = append(found, cobra.CompletionWithDesc(s.ID, output.Cell(s.Pool)))
			}
		}
		return err
	})
	return found, cobra.ShellCompDirectiveNoFileComp
}
