package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/arguments"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

// completionTimeout bounds what a press of the tab key waits for the running host.
const completionTimeout = time.Second

func (p *program) completionCommand() *cobra.Command {
	shells := []string{"bash", "zsh", "fish"}
	var root *cobra.Command
	cmd := p.command(&cobra.Command{
		Use:   "completion bash|zsh|fish",
		Short: "Print the shell's completion script",
		Long: `Print the completion script of a shell. It completes commands, flags, knobs, and the tools,
arguments and pools of the running host.

  bash: source <(snakepit completion bash)
  zsh:  snakepit completion zsh > "${fpath[1]}/_snakepit"
  fish: snakepit completion fish > ~/.config/fish/completions/snakepit.fish`,
		ValidArgs: shells,
		Args: cobra.MatchAll(cobra.ExactArgs(1), func(_ *cobra.Command, args []string) error {
			if slices.Contains(shells, args[0]) {
				return nil
			}
			return fmt.Errorf("no completion for %q: %w", output.Clip(args[0]), wantOneOf(args[0], shells))
		}),
	}, func(_ context.Context, args []string) error {
		const withDescriptions = true
		switch args[0] {
		case "bash":
			return root.GenBashCompletionV2(p.stdout, withDescriptions)
		case "zsh":
			return root.GenZshCompletion(p.stdout)
		case "fish":
			return root.GenFishCompletion(p.stdout, withDescriptions)
		default:
			return fmt.Errorf("no completion for %s", args[0])
		}
	})
	cmd.PreRun = func(cmd *cobra.Command, _ []string) { root = cmd.Root() }
	return cmd
}

// completeCall completes the tool's name, then the names of its arguments.
func (p *program) completeCall(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) == 0 {
		return p.completeTool(cmd, args, word)
	}
	if isCode(args[0]) || isConfiguration(args[0]) || strings.Contains(word, "=") {
		return nil, cobra.ShellCompDirectiveDefault // a press of the tab key starts no host
	}
	var names []cobra.Completion
	for _, t := range toolsNamed(p.liveTools(cmd), args[0]) {
		s := arguments.NewSchema(t.InputSchema)
		for _, name := range s.Properties() {
			given := slices.ContainsFunc(args[1:], func(a string) bool {
				return strings.HasPrefix(a, name+"=") || strings.HasPrefix(a, arguments.FlagMark+"--"+flagName(name))
			})
			if !given && strings.HasPrefix(name, word) {
				names = append(names, cobra.CompletionWithDesc(name+"=", s.Property(name).Text()))
			}
		}
	}
	return names, cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveNoFileComp
}

// flagName is an argument's name as a flag.
func flagName(argument string) string { return strings.ReplaceAll(argument, "_", "-") }

// addToolFlags gives call the flags of a tool's arguments while a shell completes them.
func (p *program) addToolFlags(root *cobra.Command, line []string) {
	last := len(line) - 1
	if last < 2 || !strings.HasPrefix(line[0], cobra.ShellCompRequestCmd) || !strings.HasPrefix(line[last], "-") {
		return
	}
	cmd, words, err := root.Find(line[1:last])
	if err != nil || !takesTool(cmd) {
		return
	}
	marked := markUnknown(ownFlags(cmd), words)
	if err := cmd.ParseFlags(marked); err != nil || cmd.Flags().NArg() == 0 {
		return
	}
	for _, t := range toolsNamed(p.liveTools(cmd), cmd.Flags().Arg(0)) {
		s := arguments.NewSchema(t.InputSchema)
		for _, name := range s.Properties() {
			if cmd.Flags().Lookup(flagName(name)) == nil {
				cmd.Flags().String(flagName(name), "", output.Cell(s.Property(name).Text()))
			}
		}
	}
}

// completeTool completes a tool's name, or a file's name if no tool's name begins with word.
func (p *program) completeTool(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var names []cobra.Completion
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	for _, t := range p.liveTools(cmd) {
		if strings.HasPrefix(t.Name, word) {
			names = append(names, cobra.CompletionWithDesc(t.Name, output.Cell(output.Summary(t.Description))))
		}
	}
	if len(names) == 0 {
		return completeSource(cmd, nil, word)
	}
	return slices.Compact(names), cobra.ShellCompDirectiveNoFileComp
}

func (p *program) completePool(cmd *cobra.Command, _ []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var names []cobra.Completion
	p.onLive(cmd, func(ctx context.Context, e backend.Host) error {
		st, err := e.Status(ctx)
		for _, pool := range st.Pools {
			if strings.HasPrefix(pool.Name, word) {
				names = append(names, pool.Name)
			}
		}
		return err
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}

func (p *program) completeWorker(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var names []cobra.Completion
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	p.onLive(cmd, func(ctx context.Context, e backend.Host) error {
		list, err := e.Workers(ctx)
		for _, w := range list {
			if strings.HasPrefix(w.ID, word) {
				names = append(names, cobra.CompletionWithDesc(w.ID, output.Cell(w.Pool+", "+w.State)))
			}
		}
		return err
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}

// completePoolName completes a pool as the command's only argument.
func (p *program) completePoolName(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return p.completePool(cmd, args, word)
}

func (p *program) liveTools(cmd *cobra.Command) (tools []snakepit.Tool) {
	p.onLive(cmd, func(ctx context.Context, e backend.Host) (err error) {
		tools, err = e.Tools(ctx)
		return err
	})
	return tools
}

// onLive runs f on the running host, if there is one. Completion has no way to show
// an error; it then completes nothing.
func (p *program) onLive(cmd *cobra.Command, f func(ctx context.Context, e backend.Host) error) {
	ctx := cmd.Context()
	if ctx == nil {
		ctx = context.Background()
	}
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	p.anyHost = true // completion only reads
	_ = p.withHost(ctx, f)
}
