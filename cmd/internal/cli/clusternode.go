package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) clusterRemoveCommand() *cobra.Command {
	var force bool
	remove := func(ctx context.Context, h backend.Node, id string) error {
		if !force {
			if err := checkLastCopies(ctx, h, id); err != nil {
				return err
			}
		}
		return h.Remove(ctx, id)
	}
	cmd := p.nodeCommand(&cobra.Command{
		Use:   "remove NODE [--force]",
		Short: "Remove a lost node for good",
		Long: `Remove a node that is lost for good. Its vote no longer counts, other nodes get its sessions, and it
can't join again under the same id. If the node is still alive, it stops serving sessions and ends.
The command returns when it's certain that the node serves no session.

You can't remove the leader, so run snakepit cluster transfer first. The command also refuses if too
few voters would be left. If the node can still be reached, run snakepit cluster leave on it
instead. A replacement must join with an empty data directory.

The command refuses while a session's ctx.session.memory has a checkpoint that no other node that is
up has, since the node may have its last copy. With --force it removes the node anyway.`,
		Example: `  snakepit cluster remove n3`,
	}, "removed", remove, func(n members.Node) bool { return n.Member })
	cmd.Flags().BoolVar(&force, "force", false, "remove the node even if the memory of sessions may be lost with it")
	return cmd
}

// checkLastCopies fails if a session has a checkpoint that no node that is up has, besides the node id.
func checkLastCopies(ctx context.Context, h backend.Node, id string) error {
	e, ok := h.(backend.Host)
	if !ok {
		return nil
	}
	sessions, err := e.Sessions(ctx, "")
	if err != nil {
		return err
	}
	isSafe := func(s backend.SessionStatus) bool {
		return s.Memory == nil || s.Memory.CheckpointAt.IsZero() || slices.ContainsFunc(s.Memory.Nodes, func(node string) bool { return node != id })
	}
	atRisk := slices.DeleteFunc(slices.Clone(sessions), isSafe)
	if len(atRisk) == 0 {
		return nil
	}
	refusal := errdefs.New(errdefs.Conflict, "node %q stays a member, since no other node that is up has the memory of %s, such as %q",
		id, output.Count(len(atRisk), "session", "s"), output.Clip(atRisk[0].ID))
	refusal.Hint = "start the nodes that are down, and wait until `snakepit sessions` shows two COPIES; if their disks are lost for good, pass --force"
	return refusal
}

func (p *program) clusterForgetCommand() *cobra.Command {
	forget := func(ctx context.Context, h backend.Node, id string) error { return h.Forget(ctx, id) }
	return p.nodeCommand(&cobra.Command{
		Use:   "forget NODE",
		Short: "Delete the record of a node that is no longer a member",
		Long: `Delete the record of a node that has left or was removed. This also deletes the records of its
workers' processes, even if nobody has confirmed that they have ended. The command doesn't stop
these processes. So first make sure that the machine is off, or that a host there has ended them.`,
		Example: `  snakepit cluster forget n3`,
	}, "forgot", forget, func(n members.Node) bool { return !n.Member })
}

// nodeResult is what a command has done to a node.
type nodeResult struct {
	Name  string `json:"name" doc:"the node's name"`
	Node  string `json:"node" doc:"the node's id"`
	State string `json:"state" doc:"drained, undrained, left, removed or forgot, depending on the command"`
}

// newLeader is the node that leads after `cluster transfer`.
type newLeader struct {
	Leader string `json:"leader" doc:"the leader's id"`
	Name   string `json:"name" doc:"the leader's name"`
}

// nodeCommand is a command that does something to one node, and says so. fits says which nodes the
// command can be about.
func (p *program) nodeCommand(cmd *cobra.Command, done string, do func(context.Context, backend.Node, string) error, fits func(members.Node) bool) *cobra.Command {
	cmd.Args = cobra.ExactArgs(1)
	cmd.ValidArgsFunction = p.completeNode(fits)
	return p.command(cmd, func(ctx context.Context, args []string) error {
		return p.withNode(ctx, func(ctx context.Context, h backend.Node) error {
			n, err := findNode(ctx, h, args[0], fits)
			if err != nil {
				return err
			}
			if err := do(ctx, h, n.ID); err != nil {
				return withNodeName(err, n)
			}
			return p.printNodeResult(n, done)
		})
	})
}

func (p *program) printNodeResult(n members.Node, done string) error {
	if p.json() {
		return output.JSON(p.stdout, nodeResult{n.Name, n.ID, done})
	}
	_, err := fmt.Fprintf(p.stdout, "%s node=%s id=%s\n", done, output.Cell(n.Label()), output.Cell(n.ID))
	return err
}

func (p *program) clusterTransferCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "transfer [NODE]",
		Short: "Let another node lead",
		Long: `Hand the leadership to NODE, or without NODE to any voter whose log is up to date. Sessions stay
where they are, and writes wait for a few milliseconds. The command prints the new leader.`,
		Example: `  snakepit cluster transfer
  snakepit cluster transfer n2`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: p.completeNode(mayLead),
	}, func(ctx context.Context, args []string) error {
		return p.withNode(ctx, func(ctx context.Context, h backend.Node) error { return p.transfer(ctx, h, args) })
	})
}

func mayLead(n members.Node) bool { return n.Voter && !n.Leader }

func (p *program) transfer(ctx context.Context, h backend.Node, args []string) error {
	var to members.Node
	if len(args) > 0 {
		var err error
		if to, err = findNode(ctx, h, args[0], mayLead); err != nil {
			return err
		}
		if to.Leader {
			return p.printLeader(to)
		}
	}
	if err := h.Transfer(ctx, to.ID); err != nil {
		return withNodeName(err, to)
	}
	c, err := h.Cluster(ctx)
	if err != nil {
		return err
	}
	if n, ok := c.Node(c.Leader); ok {
		to = n
	}
	return p.printLeader(to)
}

func (p *program) printLeader(n members.Node) error {
	if p.json() {
		return output.JSON(p.stdout, newLeader{n.ID, n.Name})
	}
	_, err := fmt.Fprintf(p.stdout, "leads node=%s id=%s\n", output.Cell(n.Label()), output.Cell(n.ID))
	return err
}

// findNode finds the node that a word means: an id, a name, or the beginning of an id that no other
// node has. If several nodes match, findNode prefers the nodes for which fits is true.
func findNode(ctx context.Context, h backend.ClusterReader, word string, fits func(members.Node) bool) (members.Node, error) {
	c, err := h.Cluster(ctx)
	if err != nil {
		return members.Node{}, err
	}
	return matchNode(c, word, fits)
}

func matchNode(c members.Cluster, word string, fits func(members.Node) bool) (members.Node, error) {
	for _, means := range []func(members.Node) bool{
		func(n members.Node) bool { return n.ID == word },
		func(n members.Node) bool { return n.Name == word },
		func(n members.Node) bool { return word != "" && strings.HasPrefix(n.ID, word) },
	} {
		found := filter(c.Nodes, means)
		if usable := filter(found, fits); len(usable) > 0 {
			found = usable
		}
		switch len(found) {
		case 0:
		case 1:
			return found[0], nil
		default:
			return members.Node{}, ambiguous(word, found)
		}
	}
	e := errdefs.New(errdefs.InvalidArguments, "no node is called %q, or has an id that begins so", output.Clip(word))
	e.Hint = "`snakepit cluster status` lists them"
	return members.Node{}, e
}

func filter[T any](all []T, which func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !which(x) })
}

// withNodeName puts a node's name into an error that has its id alone.
func withNodeName(err error, n members.Node) error {
	var e *errdefs.Error
	if n.Name == "" || !errors.As(err, &e) {
		return err
	}
	out := *e
	out.Message = strings.ReplaceAll(e.Message, strconv.Quote(n.ID), n.Name+" ("+n.ID+")")
	return &out
}

func ambiguous(word string, found []members.Node) error {
	var ids []string
	for _, n := range found {
		ids = append(ids, n.ID+" ("+n.Status+")")
	}
	e := errdefs.New(errdefs.InvalidArguments, "%q could be any of %s", output.Clip(word), strings.Join(ids, ", "))
	e.Hint = "name it by its id"
	return e
}

// completeNode completes a command's only argument with the names of the nodes that fit.
func (p *program) completeNode(fits func(members.Node) bool) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		var names []cobra.Completion
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		p.onLive(cmd, func(ctx context.Context, e backend.Host) error {
			h, ok := e.(backend.ClusterReader)
			if !ok {
				return nil
			}
			c, err := h.Cluster(ctx)
			for _, n := range c.Nodes {
				if fits(n) {
					names = append(names, nodeNames(c, n, word)...)
				}
			}
			return err
		})
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// nodeNames offers a node's name. It offers the node's id instead if another node has the same name,
// or if word begins the id and not the name.
func nodeNames(c members.Cluster, n members.Node, word string) []cobra.Completion {
	same := 0
	for _, other := range c.Nodes {
		if other.Name == n.Name {
			same++
		}
	}
	about := output.Cell(statusText(n) + " at " + n.Address)
	switch {
	case n.Name != "" && same == 1 && strings.HasPrefix(n.Name, word):
		return []cobra.Completion{cobra.CompletionWithDesc(n.Name, about)}
	case strings.HasPrefix(n.ID, word):
		return []cobra.Completion{cobra.CompletionWithDesc(n.ID, output.Cell(n.Name+", "+about))}
	}
	return nil
}
