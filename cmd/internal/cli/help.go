package cli

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// printHelp writes what a command does and how it's used.
func printHelp(cmd *cobra.Command, _ []string) {
	_, _ = io.WriteString(cmd.OutOrStdout(), helpText(cmd)) // a failed write can't be reported
}

func helpText(cmd *cobra.Command) string {
	var b strings.Builder
	b.WriteString(cmd.Long + "\n")
	name := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
	if _, printsJSON := jsonOutputs()[name]; printsJSON {
		b.WriteString("\nWith -o json: snakepit manual json " + name + " describes the fields.\n")
	}
	b.WriteString("\nUsage:\n  " + useLine(cmd) + "\n")
	if cmd.Example != "" {
		b.WriteString("\nExamples:\n" + cmd.Example + "\n")
	}
	if cmd.HasAvailableSubCommands() {
		b.WriteString(commandList(cmd))
	}
	own := cmd.LocalNonPersistentFlags()
	if !cmd.HasParent() {
		b.WriteString("\nFlags of every command:\n" + flagList(cmd.PersistentFlags()))
	} else {
		if own.HasAvailableFlags() {
			b.WriteString("\nFlags:\n" + flagList(own))
		}
		b.WriteString("\nFlags of every command: " + flagNames(cmd.InheritedFlags()) + " (" + cmd.Root().Name() + " --help)\n")
	}
	return b.String()
}

// flagNames returns a list like "--data-dir, --host".
func flagNames(flags *pflag.FlagSet) string {
	var names []string
	flags.VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
	return strings.Join(names, ", ")
}

// useLine is how a command is called. A command with subcommands can have a use of its own too.
func useLine(cmd *cobra.Command) string {
	if !cmd.HasAvailableSubCommands() {
		return cmd.UseLine()
	}
	group := cmd.CommandPath() + " COMMAND"
	if strings.Contains(cmd.Use, " ") {
		return cmd.UseLine() + "\n  " + group
	}
	return group
}

// commandList lists a command's subcommands, under the titles of their groups if they have some.
func commandList(cmd *cobra.Command) string {
	groups := cmd.Groups()
	if len(groups) == 0 {
		groups = []*cobra.Group{{Title: "Commands"}}
	}
	var b strings.Builder
	for _, group := range groups {
		b.WriteString("\n" + group.Title + ":\n")
		for _, sub := range cmd.Commands() {
			if !sub.Hidden && sub.GroupID == group.ID {
				fmt.Fprintf(&b, "  %-*s   %s\n", sub.NamePadding(), sub.Name(), sub.Short)
			}
		}
	}
	return b.String()
}

func flagList(flags *pflag.FlagSet) string {
	return aligned(func(w io.Writer) {
		flags.VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				name, usage := describeFlag(f)
				_, _ = fmt.Fprintf(w, "  %s\t%s\n", name, usage)
			}
		})
	})
}

// aligned makes columns of what is written with tabs; writing to memory never fails.
func aligned(write func(w io.Writer)) string {
	var b strings.Builder
	tw := tabwriter.NewWriter(&b, 0, 0, 3, ' ', 0)
	write(tw)
	_ = tw.Flush()
	return b.String()
}

// describeFlag is a flag's name with its value, and what it does.
func describeFlag(f *pflag.Flag) (name, usage string) {
	if f.Name == "help" {
		return "-h, --help", "show this help"
	}
	value, usage := pflag.UnquoteUsage(f)
	name = strings.TrimSpace("--" + f.Name + " " + value)
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	return name, usage
}
