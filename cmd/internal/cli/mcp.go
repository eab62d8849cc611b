package cli

import (
	"context"

	"github.com/spf13/cobra"
)

func (p *program) mcpCommand() *cobra.Command {
	var f callFlags
	var tools []string
	cmd := p.command(&cobra.Command{
		Use:   "mcp [FILE.py[:CLASS]|MODULE[:CLASS]|FILE.yaml] [--tool NAME[,NAME]]",
		Short: "Be an MCP server on standard input and output",
		Long: `Offer tools by the Model Context Protocol, to a client that starts this command. With a file a new
host starts, and ends with the client; --adapter and -c name the file too. Without one the tools
are those of the running host. What tools print goes to stderr. snakepit manual mcp has more.`,
		Example: `  snakepit mcp tools.py
  snakepit mcp tools.py --set mcp_name=notes --set mcp_instructions="Search before you write."
  snakepit mcp builtin:interpreter --set packages=matplotlib
  snakepit mcp --tool 'search_*,summarize'`,
		Args:              oneSource,
		ValidArgsFunction: completeSource,
	}, func(ctx context.Context, args []string) error {
		if len(args) > 0 {
			if err := f.setSource(args[0]); err != nil {
				return err
			}
		}
		return p.serveMCP(ctx, f, tools)
	})
	p.addConfigFlag(cmd, &f.config)
	p.addAdapterFlags(cmd, &f.adapter, &f.workers)
	cmd.Flags().Lookup("workers").Usage = "with a file: start `N` workers (default 1)"
	cmd.Flags().StringSliceVar(&tools, "tool", nil, "offer only `NAME[,NAME]`; * is any text (default: the knob mcp_tools)")
	complete(cmd, "tool", cobra.NoFileCompletions)
	return cmd
}
