package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/internal/output"
)

// orHelp wraps the check of a command's arguments. If the check refuses the single word help, the
// command shows its help. If check is nil, the command takes only subcommands.
func orHelp(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		var err error
		switch {
		case check != nil:
			err = countError(cmd, args, check)
		case len(args) > 0:
			err = unknownCommand(cmd, args[0])
		}
		switch {
		case err == nil || len(args) == 0:
			return err
		case len(args) == 1 && args[0] == "help":
			return pflag.ErrHelp
		case nearestCommand(cmd, args[0]) != "":
			return unknownCommand(cmd, args[0])
		}
		return err
	}
}

// countError says which argument of a command is missing or too many, where cobra only counts
// them. Other errors of the check stay as they are.
func countError(cmd *cobra.Command, args []string, check cobra.PositionalArgs) error {
	err := check(cmd, args)
	if err == nil || !strings.Contains(err.Error(), " arg(s), ") { // cobra has no type for this error
		return err
	}
	for n := range slices.Backward(args) {
		if check(cmd, args[:n]) == nil {
			return fmt.Errorf("unexpected argument %q: %s", output.Clip(args[n]), cmd.UseLine())
		}
	}
	if wanted := requiredWords(cmd.Use); len(args) < len(wanted) {
		return fmt.Errorf("%s is missing: %s", strings.TrimSuffix(wanted[len(args)], "..."), cmd.UseLine())
	}
	return err
}

// requiredWords are the arguments that a usage line has outside brackets.
func requiredWords(use string) (words []string) {
	depth := 0
	for _, word := range strings.Fields(use)[1:] {
		if depth == 0 && !strings.HasPrefix(word, "[") && !strings.HasPrefix(word, "-") {
			words = append(words, word)
		}
		depth += strings.Count(word, "[") - strings.Count(word, "]")
	}
	return words
}

// unknownCommand is the error for a word that names no subcommand.
func unknownCommand(cmd *cobra.Command, word string) error {
	text := fmt.Sprintf("unknown command %q for %q", output.Clip(word), cmd.CommandPath())
	if near := nearestCommand(cmd, word); near != "" {
		text += ": did you mean " + near + "?"
	}
	return errors.New(text)
}

// nearestCommand is the subcommand that a misspelt word most likely means, as it's typed.
func nearestCommand(cmd *cobra.Command, word string) string {
	for _, sub := range cmd.Commands() {
		if slices.Contains(sub.SuggestFor, strings.ToLower(word)) {
			return sub.CommandPath()
		}
	}
	near := nearest.Name(strings.ToLower(word), func(yield func(string) bool) {
		for _, sub := range cmd.Commands() {
			if !sub.Hidden && !yield(sub.Name()) {
				return
			}
		}
	})
	if near == "" {
		return ""
	}
	return cmd.CommandPath() + " " + near
}

// explainFlag adds the nearest flag to an error about a flag that isn't there. If a misspelt
// subcommand comes before the flag, that is the real fault, since a subcommand has other flags than
// its parent.
func explainFlag(cmd *cobra.Command, err error) error {
	if args := cmd.Flags().Args(); len(args) > 0 && cmd.HasAvailableSubCommands() {
		if wrong := cmd.ValidateArgs(args); wrong != nil {
			return wrong
		}
	}
	var missing *pflag.NotExistError
	if !errors.As(err, &missing) || missing.GetSpecifiedShortnames() != "" {
		return err
	}
	if hint := flagHint(cmd, "--"+missing.GetSpecifiedName()); hint != "" {
		return fmt.Errorf("%w: %s", err, hint)
	}
	return err
}

// flagHint says what a flag that isn't there most likely means: a knob, which --set takes,
// or the nearest of the command's flags.
func flagHint(cmd *cobra.Command, flag string) string {
	name := strings.ReplaceAll(strings.TrimPrefix(flag, "--"), "-", "_")
	for _, k := range config.Knobs() {
		if k.Name == name {
			return "that is a knob, written --set " + name + "=VALUE"
		}
	}
	return nearest.Hint(flag, slices.Values(flagsOf(cmd)))
}

// flagsOf returns a command's flags with their dashes, including the flags that every command has.
func flagsOf(cmd *cobra.Command) (names []string) {
	add := func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, "--"+f.Name)
		}
	}
	cmd.InheritedFlags().VisitAll(add)
	cmd.NonInheritedFlags().VisitAll(add)
	return names
}

// wantOneOf is the error for a text that is none of the allowed ones.
func wantOneOf(text string, allowed []string) error {
	last := len(allowed) - 1
	want := "want " + strings.Join(allowed[:last], ", ") + " or " + allowed[last]
	if hint := nearest.Hint(strings.ToLower(text), slices.Values(allowed)); hint != "" {
		want += "; " + hint
	}
	return errors.New(want)
}
