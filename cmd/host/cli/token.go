package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/host/output"
	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/host/config"
)

type createdToken struct {
	Name   string `json:"name" doc:"its name"`
	Secret string `json:"token,omitempty" doc:"the secret, which is shown only now; absent with --certificate"`
}

type revokedToken struct {
	Name string `json:"name" doc:"its name"`
}

func (p *program) accessTokenCommand() *cobra.Command {
	cmd := p.listTokensCommand("token", "Manage the tokens for HTTP, MCP and the web page")
	cmd.AddCommand(p.createTokenCommand(), p.listTokensCommand("list", "List the tokens"), p.command(&cobra.Command{
		Use:               "revoke NAME",
		Short:             "Remove a token",
		Long:              `Remove a token. The host refuses it within a second. Calls that are already running go on.`,
		Example:           `  snakepit token revoke shop`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withTokens(func(dir string, args []string) error {
		if err := access.Revoke(dir, args[0]); err != nil {
			return err
		}
		if p.json() {
			return output.JSON(p.stdout, revokedToken{args[0]})
		}
		return printLines(p.stdout, "revoked "+args[0]+"\n")
	})))
	return cmd
}

// withTokens gives a command the folder of tokens.
func (p *program) withTokens(run func(dir string, args []string) error) func(context.Context, []string) error {
	return func(_ context.Context, args []string) error {
		if p.opts.host != "" {
			return output.Usagef("tokens are in a data directory: name that with --data-dir or -c, not the host with --host")
		}
		dir, err := p.dataDir()
		if err != nil {
			return err
		}
		return run(filepath.Join(dir, access.Folder), args)
	}
}

func (p *program) listTokensCommand(use, short string) *cobra.Command {
	return p.command(&cobra.Command{
		Use:   use,
		Short: short,
		Long: `List the tokens that are accepted on the port of http_listen. They are stored in the data directory,
without their secrets, so this works without a running host. docs/security.md describes the roles.`,
		Example:           `  snakepit token list`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withTokens(func(dir string, _ []string) error {
		all, err := access.List(dir)
		if p.json() {
			printErr := output.JSON(p.stdout, output.Filled(all))
			return cmp.Or(printErr, err)
		}
		rows := [][]string{{"NAME", "ROLE", "POOLS", "TOOLS", "EXPIRES"}}
		for _, t := range all {
			expires := "never"
			if !t.Expires.IsZero() {
				expires = t.Expires.Local().Format(time.DateTime)
			}
			pools := cmp.Or(strings.Join(t.Pools, ","), "all")
			tools := cmp.Or(strings.Join(t.Tools, ","), "all")
			rows = append(rows, []string{t.Name, string(t.Role), pools, tools, expires})
		}
		printErr := output.Table(p.stdout, rows)
		return cmp.Or(printErr, err)
	}))
}

type tokenFlags struct {
	access.Token

	life    time.Duration
	maxBody string
}

func (p *program) createTokenCommand() *cobra.Command {
	f := tokenFlags{Token: access.Token{Role: access.Call}}
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:   "create [NAME] [--role ROLE] [--pool P[,P]] [--tool T[,T]] [--expires TIME]",
		Short: "Make a token, and print it once",
		Long: `Create a token and print its secret. Only a hash is stored, so the secret can't be shown again. The
token works at once. Run this as the host's user. The token's name appears in the audit log, and the
host puts it in front of the ids of the token's sessions. The roles allow:

  read      status, lists, metrics and health checks
  call      call tools, in sessions of its own
  operate   all of read and call; also drain, kill, reload, resize, move, stacks and crashes
  admin     everything`,
		Example:           `  snakepit token create shop --role call --pool ml --expires 30d`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withTokens(func(dir string, args []string) error {
		emptyPools := cmd.Flags().Changed("pool") && len(f.Pools) == 0
		emptyTools := cmd.Flags().Changed("tool") && len(f.Tools) == 0
		if emptyPools || emptyTools {
			return output.Usagef("--pool or --tool is empty, so the token would allow all")
		}
		if len(args) > 0 {
			f.Name = args[0]
		} else {
			f.Name = string(f.Role) + "-" + strings.ToLower(rand.Text()[:6])
		}
		return p.createAccessToken(dir, f)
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
	complete(cmd, "role", cobra.FixedCompletions(access.Roles(), cobra.ShellCompDirectiveNoFileComp))
	for _, name := range []string{"pool", "tool", "expires", "rate", "max-requests", "max-body"} {
		complete(cmd, name, cobra.NoFileCompletions)
	}
}

func (p *program) createAccessToken(dir string, f tokenFlags) (err error) {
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
	secret, err := access.Create(dir, f.Token)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, createdToken{f.Name, secret})
	}
	_, _ = fmt.Fprintf(p.stderr, "created %s in %s\n", f.Name, output.Clean(dir)) // the secret must be printed even if this fails
	_, err = fmt.Fprintln(p.stdout, secret)
	return err
}
