package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/output"
)

const (
	watchEvery   = time.Second
	watchTimeout = 5 * time.Second // how long --watch waits for a host that doesn't answer
)

func (p *program) clusterStatusCommand() *cobra.Command {
	var watch bool
	cmd := p.command(&cobra.Command{
		Use:   "status [--watch]",
		Short: "Show the nodes, what is wrong, and what to do",
		Long: `Show the cluster as one node sees it. The first line says whether the cluster works, and how many
nodes it may lose without losing a session's memory. What is wrong comes last, with what to do.

  STATUS    up; draining: gets no new sessions; pausing: restarts and keeps its sessions;
            down: its lease has ended, others have its sessions; left: no longer a member
  ROLE      leader, voter, or member without a vote
  LEASE     how long ago the node's right to serve sessions was renewed; it lasts a second
  BEHIND    log entries that the node has yet to apply

"no answer" means that the node that you asked can't reach that node. The exit code is 0 whenever
the node that you asked answers, even if the cluster is unwell. Scripts should read the JSON field
state.`,
		Example: `  snakepit cluster status
  snakepit cluster status --host 10.0.0.2:7070
  snakepit cluster status --watch`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.withNode(ctx, func(ctx context.Context, h backend.Node) error {
			if watch {
				return p.watchCluster(ctx, h)
			}
			return p.clusterStatus(ctx, h)
		})
	})
	cmd.Flags().BoolVar(&watch, "watch", false, "repeat every second, until Ctrl-C")
	return cmd
}

func (p *program) clusterStatus(ctx context.Context, h backend.ClusterReader) error {
	c, err := h.Cluster(ctx)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, backend.NewClusterStatus(c))
	}
	if err := printCluster(p.stdout, c); err != nil {
		return err
	}
	return printDeployed(ctx, p.stdout, h)
}

// watchCluster shows the cluster again and again. If the node doesn't answer for a moment, the text
// view shows the error and goes on.
func (p *program) watchCluster(ctx context.Context, h backend.ClusterReader) error {
	every := time.NewTicker(watchEvery)
	defer every.Stop()
	for {
		if err := p.showCluster(ctx, h); err != nil {
			return output.UnlessDone(ctx, err)
		}
		select {
		case <-every.C:
		case <-ctx.Done():
			return nil // Ctrl-C is the usual way to end --watch
		}
	}
}

func (p *program) showCluster(ctx context.Context, h backend.ClusterReader) error {
	patient, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	c, err := h.Cluster(patient)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case p.json() && err != nil:
		return err
	case p.json():
		return output.JSONLine(p.stdout, backend.NewClusterStatus(c))
	}
	var b strings.Builder
	if output.IsTerminal(p.stdout) {
		b.WriteString("\x1b[H\x1b[2J")
	}
	b.WriteString(time.Now().Format(time.TimeOnly) + "\n")
	if err != nil {
		b.WriteString(output.ErrorText(p.stdout, err))
	} else if err := printCluster(&b, c); err != nil {
		return err
	}
	_, err = io.WriteString(p.stdout, b.String()+"\n")
	return err
}

// printCluster prints the summary, the nodes, then the warnings.
func printCluster(w io.Writer, c members.Cluster) error {
	text := output.Cell(c.Summary) + "\n"
	if c.Advice != "" {
		text += "Do: " + output.Cell(c.Advice) + "\n"
	}
	if _, err := io.WriteString(w, text+"\n"); err != nil {
		return err
	}
	if err := output.Table(w, nodeTable(c)); err != nil {
		return err
	}
	if _, err := io.WriteString(w, copiesText(c.Memory)); err != nil {
		return err
	}
	if err := printWarnings(w, c.Warnings); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\nseen by %s: term %d, log %d/%d/%d (last, committed, applied), rules %d, generation %d%s\n",
		output.Cell(labelOf(c, c.Self)), c.Term, c.Last, c.Commit, c.Applied, c.Level, c.Generation, tokensText(c.Tokens))
	return err
}

func printWarnings(w io.Writer, all []members.Warning) error {
	for _, x := range all {
		if _, err := fmt.Fprintf(w, "\n! %s\n  do: %s\n", output.Cell(x.Text), output.Cell(x.Hint)); err != nil {
			return err
		}
	}
	return nil
}

func tokensText(n int) string {
	if n == 0 {
		return ""
	}
	return ", " + output.Count(n, "token", "s") + " to join with"
}

func copiesText(m checkpoint.Census) string {
	if m.Sessions == 0 {
		return ""
	}
	return fmt.Sprintf("\nmemory of %s: %d with all copies (%d each), %d with too few, %d with none\n",
		output.Count(m.Sessions, "session", "s"), max(m.Sessions-m.Short-m.Missing, 0), m.Wanted, m.Short, m.Missing)
}

// nodeTable has the column ZONE only if a node has a zone.
func nodeTable(c members.Cluster) [][]string {
	rows := [][]string{{"NODE", "STATUS", "ROLE", "LEASE", "SESSIONS", "BEHIND", "ADDRESS", "API", "VERSION", "ID"}}
	for _, n := range c.Nodes {
		rows = append(rows, nodeRow(c, n))
	}
	if slices.ContainsFunc(c.Nodes, func(n members.Node) bool { return n.Zone != "" }) {
		rows[0] = append(rows[0], "ZONE")
		for i, n := range c.Nodes {
			rows[i+1] = append(rows[i+1], n.Zone)
		}
	}
	return rows
}

func nodeRow(c members.Cluster, n members.Node) []string {
	behind := ""
	if n.Applied > 0 {
		behind = strconv.FormatUint(c.Lag(n), 10)
	}
	return []string{
		n.Label(), statusText(n), roleText(n), leaseText(c, n), strconv.FormatUint(n.Sessions, 10), behind, n.Address, n.API, n.Version, n.ID,
	}
}

func statusText(n members.Node) string {
	if n.Member && !n.Answers {
		return n.Status + ", no answer"
	}
	return n.Status
}

func roleText(n members.Node) string {
	switch {
	case n.Leader:
		return "leader"
	case n.Voter:
		return "voter"
	case n.Member:
		return "member"
	}
	return ""
}

// leaseText says how long ago a node's lease was renewed, or else what is known of the lease.
func leaseText(c members.Cluster, n members.Node) string {
	switch {
	case !n.Member || !n.Answers:
		return ""
	case n.ID == c.Self && c.Lease.Endless:
		return "for ever"
	case !n.LeaseHeld:
		return "none"
	case n.Renewed == nil:
		return "held"
	}
	return output.Span(n.Renewed.Seconds()) + " ago"
}

func labelOf(c members.Cluster, id string) string {
	if n, ok := c.Node(id); ok {
		return n.Label()
	}
	return id
}
