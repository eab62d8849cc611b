package cli

import (
	"context"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/output"
)

func (p *program) sessionsCommand() *cobra.Command {
	var pool string
	cmd := p.command(&cobra.Command{
		Use:   "sessions [--pool P]",
		Short: "List the open sessions",
		Long: `List the open sessions, each with its node, its worker, and the time at which it expires unless it's
used. Unless session_ttl is set, a session with data never expires. In a cluster, the list has the
sessions of all nodes. Only a session's own node knows when it expires, so EXPIRES is "-" for the
sessions of other nodes. snakepit sessions show asks that node.

If any session uses ctx.session.memory, the list has further columns. MEMORY says whether the memory is
awake in a worker or asleep on disk. SIZE and CHECKPOINT are the size and the age of its last checkpoint,
and COPIES counts the nodes that have it. TROUBLE counts lost calls, and keys that can't be pickled.
It also shows a checkpoint that can't be loaded, and a session that has lost what its hooks keep.`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.readRegistry(ctx, func(ctx context.Context, e backend.Host) error { return p.sessions(ctx, e, pool) })
	})
	cmd.AddCommand(p.sessionsShowCommand(), p.sessionsCloseCommand(), p.sessionsAcceptLossCommand(), p.sessionsCopyCommand(), p.sessionsMoveCommand(), p.sessionsRestoreCommand())
	cmd.Flags().StringVar(&pool, "pool", "", "only the sessions of pool `P`")
	complete(cmd, "pool", p.completePool)
	return cmd
}

func (p *program) sessions(ctx context.Context, e backend.Host, pool string) error {
	list, err := e.Sessions(ctx, pool)
	if err == nil && pool != "" && len(list) == 0 { // Sessions outlast their pool, and other nodes have other pools.
		err = checkPool(ctx, e, pool)
	}
	if err != nil {
		return err
	}
	list = p.byNodeName(ctx, e, list)
	if p.json() {
		return output.JSON(p.stdout, output.Filled(list))
	}
	return printSessions(p.stdout, list, time.Now())
}

// byNodeName replaces the ids of each session's nodes by the names that people know.
func (p *program) byNodeName(ctx context.Context, e backend.Host, list []backend.SessionStatus) []backend.SessionStatus {
	if len(list) == 0 {
		return list
	}
	h, ok := e.(backend.ClusterReader)
	if !ok {
		return list
	}
	c, err := h.Cluster(ctx)
	if err != nil {
		return list
	}
	rivals := c
	if !p.json() { // For people, a member keeps its name beside the nodes that it has replaced.
		rivals.Nodes = filter(c.Nodes, func(n members.Node) bool { return n.Member })
	}
	nameOf := func(id string) string {
		if n, known := c.Node(id); known {
			return rivals.Reference(n)
		}
		return id
	}
	list = slices.Clone(list)
	for i, s := range list {
		list[i].Node = nameOf(s.Node)
		if s.Memory == nil {
			continue
		}
		named := *s.Memory
		named.Nodes = nil
		for _, id := range s.Memory.Nodes {
			named.Nodes = append(named.Nodes, nameOf(id))
		}
		list[i].Memory = &named
	}
	return list
}

func printSessions(w io.Writer, list []backend.SessionStatus, now time.Time) error {
	rows := [][]string{{"ID", "POOL", "NODE", "WORKER", "EPOCH", "OPENED", "EXPIRES"}}
	showsMemory := slices.ContainsFunc(list, func(s backend.SessionStatus) bool { return s.Memory != nil || s.HookDataLost })
	if showsMemory {
		rows[0] = append(rows[0], memoryColumns()...)
	}
	for _, s := range list {
		row := []string{s.ID, s.Pool, s.Node, s.Worker, strconv.FormatUint(s.Epoch, 10), output.Ago(s.OpenedAt, now), expiresText(s, now)}
		if showsMemory {
			row = append(row, memoryCells(s, now)...)
		}
		rows = append(rows, row)
	}
	return output.Table(w, rows)
}

// expiresText says when a session expires. The text is empty if the host that was asked can't know
// that.
func expiresText(s backend.SessionStatus, now time.Time) string {
	switch {
	case !s.ExpiresAt.IsZero():
		return "in " + output.Span(s.ExpiresAt.Sub(now).Seconds())
	case s.Away:
		return ""
	}
	return "never"
}
