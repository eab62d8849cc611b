package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/internal/output"
)

// helpCommand explains the command that it's added to, that command's subcommands, knobs and errors.
func (p *program) helpCommand() *cobra.Command {
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:               "help [COMMAND… | KNOB | REASON]",
		Short:             "Explain a command, a knob or an error",
		Long:              `Explain a command, as its flag --help does. Or explain a knob, or the reason with which an error begins.`,
		Example:           "  snakepit help cluster status\n  snakepit help pool_size\n  snakepit help worker_crashed",
		Args:              knownTopic,
		ValidArgsFunction: completeTopic,
	}, func(_ context.Context, args []string) error {
		topic, unknown := findTopic(cmd.Parent(), args)
		if len(unknown) > 0 {
			_, err := io.WriteString(p.stdout, termHelp(unknown[0]))
			return err
		}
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
	topic, unknown := findTopic(cmd.Parent(), words)
	if len(unknown) == 0 {
		return nil
	}
	word := unknown[0]
	if len(words) == 1 && termHelp(word) != "" {
		return nil
	}
	if hint := nearest.Hint(termName(word), terms); hint != "" && len(words) == 1 && nearestCommand(topic, word) == "" {
		return fmt.Errorf("%q isn't a command, a knob or an error's reason: %s", output.Clip(word), hint)
	}
	if _, isPage := manualPages()[word]; isPage {
		return fmt.Errorf("%q is a page of the manual: run `snakepit manual %s`", word, word)
	}
	return unknownCommand(topic, word)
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
