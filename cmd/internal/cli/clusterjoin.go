package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

// maxUses bounds how many nodes may join with one token. No cluster has more.
const maxUses = 64

func (p *program) clusterTokenCommand() *cobra.Command {
	var uses uint32
	var label string
	cmd := p.command(&cobra.Command{
		Use:   "token [--uses N]",
		Short: "Create a token for a new node",
		Long: `Create a token with which a new node can join within a day, and print it. It can't be shown again.

Keep it like a password: a node that joins with it can read and do everything in the cluster.`,
		Example: `  export SNAKEPIT_JOIN_TOKEN=$(snakepit cluster token)   # other users could read it on a command line
  snakepit serve --adapter tools.py --cluster-listen 10.0.0.2:7070 --join 10.0.0.1:7070`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		if uses < 1 || uses > maxUses {
			return output.Usagef("--uses %d: want 1 to %d", uses, maxUses)
		}
		return p.withNode(ctx, func(ctx context.Context, h backend.Node) error { return p.clusterToken(ctx, h, uses, label) })
	})
	cmd.Flags().Uint32Var(&uses, "uses", 1, "`N` nodes may join with it (default 1)")
	cmd.Flags().StringVar(&label, "label", "", "`TEXT` that says what the token is for")
	complete(cmd, "uses", cobra.NoFileCompletions)
	complete(cmd, "label", cobra.NoFileCompletions)
	cmd.AddCommand(p.findsOnlyHost(p.tokenListCommand()), p.tokenRevokeCommand())
	return cmd
}

// joinToken is what `cluster token` has created.
type joinToken struct {
	Token string `json:"token" doc:"the token; it can't be shown again"`
	Uses  uint32 `json:"uses" doc:"how many nodes can join with it"`
}

func (p *program) clusterToken(ctx context.Context, h backend.ClusterReader, uses uint32, label string) error {
	token, err := h.NewToken(ctx, uses, label)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, joinToken{token, uses})
	}
	_, err = fmt.Fprintln(p.stdout, output.Clean(token))
	return err
}

func (p *program) clusterLeaveCommand() *cobra.Command {
	var force bool
	cmd := p.command(&cobra.Command{
		Use:   "leave [--force]",
		Short: "Let this node leave the cluster for good",
		Long: `Take the node that you talk to out of the cluster for good, and end its host. No call fails. The
node gets no new sessions, finishes its calls, and moves its sessions to other nodes, with their
state and with what the adapter saves. The command doesn't ask for confirmation, and Ctrl-C doesn't
stop it.

If no other node has room for one of the sessions, the node stays in the cluster and keeps serving.
With --force it leaves anyway. Such sessions then keep only their replicated state and the last
checkpoint of their memory, and wait until a node has room.

The last node can't leave. To stop a node for a while, stop its host: it stays a member.
snakepit cluster remove is for nodes that can't be reached.`,
		Example:           `  snakepit cluster leave`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.withNode(ctx, func(ctx context.Context, h backend.Node) error { return p.clusterLeave(ctx, h, force) })
	})
	cmd.Flags().BoolVar(&force, "force", false, "leave even if no other node has room for some sessions")
	return cmd
}

func (p *program) clusterLeave(ctx context.Context, h backend.Node, force bool) error {
	c, err := h.Cluster(ctx)
	if err != nil {
		return err
	}
	self, _ := c.Node(c.Self)
	began := time.Now()
	err = h.Leave(ctx, force, func(step string, sessions uint64) {
		if !p.json() {
			_, _ = fmt.Fprintf(p.stderr, "%6.2f s  %s\n", time.Since(began).Seconds(), stepText(step, sessions))
		}
	})
	if err != nil {
		return asCancelled(ctx, err)
	}
	if p.json() {
		return output.JSON(p.stdout, nodeResult{self.Name, self.ID, "left"})
	}
	_, err = fmt.Fprintf(p.stdout, "left node=%s id=%s\n", output.Cell(self.Label()), output.Cell(self.ID))
	return err
}

// stepText says what a leaving node is doing. A step that this program doesn't know is shown by its
// name.
func stepText(step string, sessions uint64) string {
	left := fmt.Sprintf("%d sessions to go", sessions)
	if sessions == 1 {
		left = "1 session to go"
	}
	switch step {
	case "draining":
		return "gets no new sessions; " + left
	case "moving":
		return "moves its sessions to others; " + left
	case "leaving":
		return "gives up its membership"
	case "left":
		return "has left; its host ends"
	}
	return output.Clean(step)
}
