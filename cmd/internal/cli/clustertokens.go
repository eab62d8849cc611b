package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

const noTokens = "this host isn't a node of a cluster"

func (p *program) tokenListCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "list",
		Short: "List the tokens, without their secrets",
		Long: `List the tokens with which nodes can still join, and those that were used within the last day. The
secrets aren't shown. The column ID is what snakepit cluster token revoke takes.`,
		Example:           `  snakepit cluster token list`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.readRegistry(ctx, hostAs(noTokens, func(ctx context.Context, h backend.TokenRegistry) error {
			list, err := h.JoinTokens(ctx)
			if err != nil {
				return err
			}
			if p.json() {
				return output.JSON(p.stdout, output.Filled(list))
			}
			rows := [][]string{{"ID", "USED", "ENDS IN", "LABEL"}}
			for _, t := range list {
				rows = append(rows, []string{t.ID, fmt.Sprintf("%d of %d", len(t.Joined), t.Uses), leftText(t.Left), t.Label})
			}
			return output.Table(p.stdout, rows)
		}))
	})
}

// leftText formats a time that is given in seconds. From a minute on, it shows whole minutes.
func leftText(seconds uint64) string {
	const most = uint64(24 * time.Hour / time.Second)
	d := time.Duration(min(seconds, most)) * time.Second //nolint:gosec // bounded
	if d < time.Minute {
		return strconv.Itoa(int(d/time.Second)) + "s"
	}
	return strings.TrimSuffix(d.Truncate(time.Minute).String(), "0s")
}

func (p *program) tokenRevokeCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "revoke ID",
		Short: "Revoke a token",
		Long: `Revoke a token, so that no further node can join with it. ID is an id from snakepit cluster token
list, or its beginning. Nodes that have already joined with the token stay members. To remove such a
node, use snakepit cluster remove.`,
		Example:           `  snakepit cluster token revoke 3f9c01a2b4d5`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: p.completeToken,
	}, func(ctx context.Context, args []string) error {
		return withHostAs(ctx, p, noTokens, func(ctx context.Context, h backend.TokenRegistry) error {
			t, err := h.RevokeToken(ctx, args[0])
			if err != nil {
				return err
			}
			if p.json() {
				return output.JSON(p.stdout, t)
			}
			_, err = fmt.Fprintf(p.stdout, "revoked token=%s joined=%d\n", output.Cell(t.ID), len(t.Joined))
			return err
		})
	})
}

// completeToken completes the id of a token.
func (p *program) completeToken(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var ids []cobra.Completion
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	p.onLive(cmd, func(ctx context.Context, e backend.Host) error {
		h, ok := e.(backend.TokenRegistry)
		if !ok {
			return nil
		}
		list, err := h.JoinTokens(ctx)
		for _, t := range list {
			if strings.HasPrefix(t.ID, word) {
				ids = append(ids, cobra.CompletionWithDesc(t.ID, output.Cell(t.Label)))
			}
		}
		return err
	})
	return ids, cobra.ShellCompDirectiveNoFileComp
}
