package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/tokens"
)

type createdToken struct {
	Name    string `json:"name" doc:"its name"`
	Secret  string `json:"token,omitempty" doc:"the secret, which is shown only now; absent with --certificate"`
	Shared  bool   `json:"shared,omitempty" doc:"all nodes of the cluster accept it"`
	Warning string `json:"warning,omitempty" doc:"why other nodes don't accept it yet"`
}

type revokedToken struct {
	Name    string `json:"name" doc:"its name"`
	Shared  bool   `json:"shared,omitempty" doc:"all nodes of the cluster refuse it"`
	Warning string `json:"warning,omitempty" doc:"why other nodes may still accept it"`
}

type importedTokens struct {
	Names []string `json:"names" doc:"the tokens that belong to the cluster now"`
}

func (p *program) accessTokenCommand() *cobra.Command {
	cmd := p.listTokensCommand("token", "Manage the tokens for HTTP, MCP and the web page")
	cmd.AddCommand(p.createTokenCommand(), p.listTokensCommand("list", "List the tokens"), p.rotateTokenCommand(), p.revokeAccessTokenCommand())
	cmd.AddCommand(p.importTokensCommand(), p.confirmTokensCommand())
	return cmd
}

func (p *program) revokeAccessTokenCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "revoke NAME",
		Short: "Remove a token",
		Long: `Remove a token. The host refuses it within a second. In a cluster all nodes do, and every token
of that name ends. A node that is stopped or cut off tells the others when it's back. The token's
logins, MCP sessions and streams of events end. Calls that are already running go on.`,
		Example:           `  snakepit token revoke shop`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withTokens(func(ctx context.Context, admin tokens.Admin, args []string) error {
		out, err := admin.Revoke(ctx, args[0])
		if err != nil {
			return err
		}
		if out.Shared && out.Warning == "" {
			out.Warning = warningOfNodesAway(ctx, admin, "token")
		}
		if p.json() {
			return output.JSON(p.stdout, revokedToken{args[0], out.Shared, out.Warning})
		}
		defer p.printReach(out, "all nodes of the cluster refuse it; a node that is down will refuse it once it's back")
		return printLines(p.stdout, "revoked "+args[0]+"\n")
	}))
}

// warningOfNodesAway is empty if all nodes have learned of a change.
func warningOfNodesAway(ctx context.Context, admin tokens.Admin, ended string) string {
	away := nodesAway(ctx, admin)
	if len(away) == 0 {
		return ""
	}
	return "these nodes are down, cut off or behind, and may accept the " + ended + " until they are back: " + strings.Join(away, ", ")
}

// printReach says on stderr whether a change holds on the other nodes.
func (p *program) printReach(out tokens.Outcome, ifShared string) {
	if out.Warning != "" {
		_ = printLines(p.stderr, "warning: "+out.Warning+"\n") // a failed write can't be reported
	} else if out.Shared {
		_ = printLines(p.stderr, ifShared+"\n")
	}
}

func (p *program) importTokensCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "import [NAME...]",
		Short: "Give a node's token files to its cluster",
		Long: `Move tokens from the files of a running node into its cluster, so that all nodes accept them. Without
a name, it takes every token that is this node's own. The secrets stay the same, and the files are
removed. From then on only snakepit token revoke ends such a token.`,
		Example:           `  snakepit token import`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withTokens(func(ctx context.Context, admin tokens.Admin, names []string) (err error) {
		if len(names) == 0 {
			if names, err = tokenNames(ctx, admin, func(t tokens.Listed) bool { return !t.Shared }); err != nil {
				return err
			}
		}
		if err := admin.Import(ctx, names); err != nil {
			return err
		}
		if p.json() {
			return output.JSON(p.stdout, importedTokens{output.Filled(names)})
		}
		return printLines(p.stdout, "imported "+output.Count(len(names), "token", "s")+"\n")
	}))
}

func tokenNames(ctx context.Context, admin tokens.Admin, isWanted func(tokens.Listed) bool) (names []string, err error) {
	all, err := admin.List(ctx)
	for _, t := range all {
		if isWanted(t) {
			names = append(names, t.Name)
		}
	}
	return names, err
}

func (p *program) listTokensCommand(use, short string) *cobra.Command {
	return p.command(&cobra.Command{
		Use:   use,
		Short: short,
		Long: `List the tokens that are accepted on the port of http_listen. If some belong to the cluster, a column
says which do. The data directory has them all, without their secrets, so this works without a running
host. snakepit manual security describes the roles.`,
		Example:           `  snakepit token list`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withTokens(func(ctx context.Context, admin tokens.Admin, _ []string) error {
		all, err := admin.List(ctx)
		if _, isRemote := admin.(hostTokens); isRemote && all == nil {
			return err
		}
		defer p.warnIfTokensOutdated(ctx, admin)
		if p.json() {
			return cmp.Or(output.JSON(p.stdout, output.Filled(all)), err)
		}
		return cmp.Or(output.Table(p.stdout, accessTokenRows(all)), err)
	}))
}

func accessTokenRows(all []tokens.Listed) [][]string {
	heading := []string{"NAME", "ROLE", "POOLS", "TOOLS", "EXPIRES"}
	if slices.ContainsFunc(all, func(t tokens.Listed) bool { return t.Shared }) {
		heading = append(heading, "OWNER")
	}
	rows := [][]string{heading}
	for _, t := range all {
		expires, owner := "never", "node"
		if !t.Expires.IsZero() {
			expires = t.Expires.Local().Format(time.DateTime)
		}
		if t.Shared {
			owner = "cluster"
		}
		if t.Suspended {
			owner = "backup (suspended)"
		}
		pools := cmp.Or(strings.Join(t.Pools, ","), "all")
		tools := cmp.Or(strings.Join(t.Tools, ","), "all")
		rows = append(rows, []string{t.Name, string(t.Role), pools, tools, expires, owner}[:len(heading)])
	}
	return rows
}

type tokenFlags struct {
	tokens.New

	life    time.Duration
	maxBody string
}

func (p *program) createTokenCommand() *cobra.Command {
	f := tokenFlags{New: tokens.New{Token: access.Token{Role: access.Call}}}
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:   "create [NAME] [--role ROLE] [--pool P[,P]] [--tool T[,T]] [--expires TIME]",
		Short: "Make a token, and print it once",
		Long: `Create a token and print its secret. Only a hash is stored, so the secret can't be shown again. The
token works at once, and if it's made on a running node, on all nodes of the cluster. Run this as the
host's user, or as an admin with --host. The token's name appears in the audit log, and the
host puts it in front of the ids of the token's sessions. The roles allow:

  read      status, lists, metrics and health checks
  call      call tools, in sessions of its own
  operate   all of read and call; also drain, kill, reload, resize, move, stacks and crashes
  admin     everything`,
		Example:           `  snakepit token create shop --role call --pool ml --expires 30d`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withTokens(func(ctx context.Context, admin tokens.Admin, args []string) error {
		emptyPools := cmd.Flags().Changed("pool") && len(f.Pools) == 0
		emptyTools := cmd.Flags().Changed("tool") && len(f.Tools) == 0
		if emptyPools || emptyTools {
			return output.Usagef("--pool or --tool is empty, so the token would allow every pool or tool")
		}
		if len(args) > 0 {
			f.Name = args[0]
		} else {
			f.Name = string(f.Role) + "-" + strings.ToLower(rand.Text()[:6])
		}
		return p.createAccessToken(ctx, admin, f)
	}))
	f.add(cmd)
	return cmd
}

func (f *tokenFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Var(&choice{(*string)(&f.Role), access.Roles()}, "role", "the token's `ROLE` (default call)")
	flags.StringSliceVar(&f.Pools, "pool", nil, "only the pools `P[,P]`")
	flags.StringSliceVar(&f.Tools, "tool", nil, "only the tools `T[,T]`; * is any text")
	flags.Var(&seconds{&f.life}, "expires", "the token expires after `TIME`, such as 12h or 30d (default: never)")
	flags.Float64Var(&f.Rate, "rate", 0, "at most `N` requests a second (default: any number)")
	flags.Int64Var(&f.MaxRequests, "max-requests", 0, "at most `N` requests at once (default 256)")
	flags.StringVar(&f.maxBody, "max-body", "", "at most `SIZE` in a request (default 16MiB)")
	flags.BoolVar(&f.Certificate, "certificate", false, "make no secret, but accept the client certificate with the common name NAME")
	flags.BoolVar(&f.Inherits, "inherit", false, "take a name that was used before, with its sessions, jobs and results")
	complete(cmd, "role", cobra.FixedCompletions(access.Roles(), cobra.ShellCompDirectiveNoFileComp))
	for _, name := range []string{"pool", "tool", "expires", "rate", "max-requests", "max-body"} {
		complete(cmd, name, cobra.NoFileCompletions)
	}
}

func (p *program) createAccessToken(ctx context.Context, admin tokens.Admin, f tokenFlags) (err error) {
	if f.MaxBody, err = config.ParseBytes(cmp.Or(f.maxBody, "0")); err != nil {
		return output.Usagef("--max-body: %w", err)
	}
	if f.life > 0 {
		f.Expires = time.Now().Add(f.life).UTC()
	}
	for _, list := range [][]string{f.Pools, f.Tools} {
		for i := range list {
			list[i] = strings.TrimSpace(list[i])
		}
	}
	out, err := admin.Create(ctx, f.New)
	if err != nil {
		return err
	}
	if dir, ok := admin.(tokens.DataDir); ok && out.Warning == "" && p.isOfNode(string(dir)) {
		out.Warning = tokens.NotShared
	}
	if p.json() {
		return output.JSON(p.stdout, createdToken{f.Name, out.Secret, out.Shared, out.Warning})
	}
	created := "created " + f.Name
	if dir, err := p.dataDir(); err == nil && p.opts.host == "" {
		created += " in " + output.Clean(tokens.DataDir(dir).Folder())
	}
	_ = printLines(p.stderr, created+"\n") // the secret must be printed even if this fails
	p.printReach(out, "all nodes of the cluster accept it")
	_, err = fmt.Fprintln(p.stdout, out.Secret)
	return err
}
