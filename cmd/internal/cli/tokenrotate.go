package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/tokens"
)

type confirmedTokens struct {
	Names []string `json:"names" doc:"the tokens that are accepted again"`
}

func (p *program) rotateTokenCommand() *cobra.Command {
	overlap, life := tokens.DefaultOverlap, time.Duration(0)
	cmd := p.command(&cobra.Command{
		Use:   "rotate NAME [--overlap TIME] [--expires TIME]",
		Short: "Give a token a new secret, without a gap",
		Long: `Give a token a new secret, and print that secret once. The token keeps its name, rights, sessions and
jobs. The former secret stays valid during the overlap, so that its callers can change to the new one.
If the former secret was stolen, pass --overlap 1s. A second rotation ends the first secret at once.`,
		Example:           `  snakepit token rotate shop --overlap 1h`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withTokens(func(ctx context.Context, admin tokens.Admin, args []string) error {
		r := tokens.Rotation{Name: args[0], Overlap: overlap}
		if life > 0 {
			r.Expires = time.Now().Add(life).UTC()
		}
		out, err := admin.Rotate(ctx, r)
		if err != nil {
			return err
		}
		if out.Warning == "" && out.Shared {
			out.Warning = warningOfNodesAway(ctx, admin, "former secret, and not the new one,")
		}
		if p.json() {
			return output.JSON(p.stdout, createdToken{r.Name, out.Secret, out.Shared, out.Warning})
		}
		end := time.Now().Add(overlap).Format(time.DateTime)
		_ = printLines(p.stderr, "rotated "+r.Name+"; the former secret ends at "+end+" at the latest\n") // the secret must be printed even if this fails
		p.printReach(out, "all nodes of the cluster accept the new secret")
		_, err = fmt.Fprintln(p.stdout, out.Secret)
		return err
	}))
	cmd.Flags().Var(&seconds{&overlap}, "overlap", "the former secret stays valid for `TIME` (default: a day)")
	cmd.Flags().Var(&seconds{&life}, "expires", "the token expires after `TIME` from now (default: when it did before)")
	complete(cmd, "overlap", cobra.NoFileCompletions)
	complete(cmd, "expires", cobra.NoFileCompletions)
	return cmd
}

func (p *program) confirmTokensCommand() *cobra.Command {
	var isAll bool
	cmd := p.command(&cobra.Command{
		Use:   "confirm NAME...|--all",
		Short: "Accept the tokens of a restored backup again",
		Long: `A restored backup lacks the revocations and rotations that came after it, so its tokens are suspended.
Revoke those that should stay ended, and confirm the others. The stored jobs of a suspended token wait.`,
		Example:           `  snakepit token confirm shop reports`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withTokens(func(ctx context.Context, admin tokens.Admin, names []string) (err error) {
		if isAll == (len(names) > 0) {
			return output.Usagef("name the tokens, or pass --all")
		}
		if isAll {
			if names, err = tokenNames(ctx, admin, func(t tokens.Listed) bool { return t.Suspended }); err != nil {
				return err
			}
		}
		if err := admin.Confirm(ctx, names); err != nil {
			return err
		}
		if p.json() {
			return output.JSON(p.stdout, confirmedTokens{output.Filled(names)})
		}
		return printLines(p.stdout, "confirmed "+output.Count(len(names), "token", "s")+"\n")
	}))
	cmd.Flags().BoolVar(&isAll, "all", false, "confirm every suspended token")
	return cmd
}
