package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
)

// helpCommand explains the command that it's added to, and that command's subcommands.
func (p *program) helpCommand() *cobra.Command {
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:               "help [COMMAND…]",
		Short:             "Explain a command",
		Long:              `Explain a command, as its flag --help does.`,
		Example:           "  snakepit help call\n  snakepit help cluster status",
		Args:              knownTopic,
		ValidArgsFunction: completeTopic,
	}, func(_ context.Context, args []string) error {
		topic, _ := findTopic(cmd.Parent(), args)
		topic.InitDefaultHelpFlag()
		printHelp(topic, nil)
		return nil
	})
	return cmd
}

// hiddenHelp is the help command of a group of commands, which needs no mention.
func (p *program) hiddenHelp() *cobra.Command {
	cmd := p.helpCommand()
	cmd.Hidden = true
	return cmd
}

// findTopic finds the command that words name, and the words that name none.
func findTopic(from *cobra.Command, words []string) (topic *cobra.Command, unknown []string) {
	for i, word := range words {
		next := subcommand(from, word)
		if next == nil {
			return from, words[i:]
		}
		from = next
	}
	return from, nil
}

func subcommand(of *cobra.Command, name string) *cobra.Command {
	for _, cmd := range of.Commands() {
		if cmd.Name() == name {
			return cmd
		}
	}
	return nil
}

func knownTopic(cmd *cobra.Command, words []string) error {
	if topic, unknown := findTopic(cmd.Parent(), words); len(unknown) > 0 {
		return unknownCommand(topic, unknown[0])
	}
	return nil
}

func completeTopic(cmd *cobra.Command, words []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var names []cobra.Completion
	if topic, unknown := findTopic(cmd.Parent(), words); len(unknown) == 0 {
		for _, sub := range topic.Commands() {
			if sub.IsAvailableCommand() && strings.HasPrefix(sub.Name(), word) {
				names = append(names, cobra.CompletionWithDesc(sub.Name(), sub.Short))
			}
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
