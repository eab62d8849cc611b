package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/snakepit-go/snakepit/cmd/internal/arguments"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// markToolFlags marks the flags of a command line that only the called tool can know, as in
// `call add --a 1`. Cobra then passes them on like other words.
func markToolFlags(root *cobra.Command, line []string) []string {
	if len(line) == 0 {
		return line
	}
	// While a shell completes a line, its last word isn't whole.
	if name := line[0]; name == cobra.ShellCompRequestCmd || name == cobra.ShellCompNoDescRequestCmd {
		last := max(1, len(line)-1)
		whole, unfinished := line[1:last], line[last:]
		return slices.Concat(line[:1], markToolFlags(root, whole), unfinished)
	}
	cmd, words, err := root.Find(line)
	if err != nil || cmd.Parent() != root || !takesTool(cmd) {
		return line
	}
	return append([]string{cmd.Name()}, markUnknown(ownFlags(cmd), words)...)
}

// takesTool reports whether a tool and its arguments follow a command.
func takesTool(cmd *cobra.Command) bool {
	return slices.Contains([]string{"call", "submit", "bench"}, cmd.Name())
}

// ownFlags are all flags that a command itself takes.
func ownFlags(cmd *cobra.Command) *pflag.FlagSet {
	cmd.InitDefaultHelpFlag()
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	all.AddFlagSet(cmd.Flags())
	all.AddFlagSet(cmd.InheritedFlags())
	return all
}

// markUnknown marks the words that look like flags but aren't in own. It follows pflag in what belongs
// to a flag.
func markUnknown(own *pflag.FlagSet, words []string) []string {
	marked := make([]string, 0, len(words))
	for i := 0; i < len(words); i++ {
		word := words[i]
		if word == "--" {
			return append(marked, words[i:]...)
		}
		if len(word) < 2 || word[0] != '-' {
			marked = append(marked, word)
			continue
		}
		flag, attached := ownFlag(own, word)
		if flag == nil {
			marked = append(marked, arguments.FlagMark+word)
			continue
		}
		marked = append(marked, word)
		if !attached && flag.NoOptDefVal == "" && i+1 < len(words) {
			i++
			marked = append(marked, words[i])
		}
	}
	return marked
}

// ownFlag returns the flag that a word names, or nil. attached is true if the word has the flag's
// value too.
func ownFlag(own *pflag.FlagSet, word string) (flag *pflag.Flag, attached bool) {
	if long, ok := strings.CutPrefix(word, "--"); ok {
		name, _, hasValue := strings.Cut(long, "=")
		return own.Lookup(name), hasValue
	}
	return own.ShorthandLookup(word[1:2]), len(word) > 2
}

// flagsGiven are the names of a command's own flags that the command line has.
func flagsGiven(cmd *cobra.Command) (names []string) {
	cmd.Flags().Visit(func(f *pflag.Flag) { names = append(names, f.Name) })
	return names
}

// unknownToolFlag is the error for a flag before the tool's name, where only call's own are.
func unknownToolFlag(cmd *cobra.Command, word string) error {
	name, _, _ := strings.Cut(word, "=")
	text := "unknown flag: " + output.Clip(name)
	if hint := flagHint(cmd, name); hint != "" {
		return errors.New(text + ": " + hint)
	}
	return errors.New(text + " (the tool's arguments come after its name)")
}

// readWords reads what stands after the tool: the text of a JSON object, and single arguments.
func (f *callFlags) readWords(words []string, s arguments.Schema) (object string, args []arguments.Argument, err error) {
	plain, err := arguments.Flags(words, s, f.own)
	if err != nil {
		return "", nil, err
	}
	object, plain, err = arguments.Object(plain)
	if err != nil {
		return "", nil, err
	}
	if object != "" && f.json != "" {
		return "", nil, output.Usagef("--json and a JSON object both give the arguments: use one of them")
	}
	args, err = arguments.Parse(plain)
	return cmp.Or(object, f.json), args, err
}

// shadowed returns the tool's arguments that the command line seems to give but doesn't, because the
// flag of that name is the command's own.
func shadowed(given, known []string, args map[string]any) (names []string) {
	for _, flag := range given {
		name := strings.ReplaceAll(flag, "-", "_")
		if _, there := args[name]; !there && slices.Contains(known, name) {
			names = append(names, name)
		}
	}
	return names
}

// explainShadowed adds a hint that says how to give a shadowed argument, if the tool has refused its
// arguments.
func explainShadowed(err error, names []string) error {
	if len(names) == 0 || errdefs.ReasonOf(err) != errdefs.InvalidArguments {
		return err
	}
	e := *errdefs.Of(err)
	e.Hint = shadowedHint("call", names[0])
	return &e
}

func shadowedHint(command, name string) string {
	return fmt.Sprintf("--%s is a flag of snakepit %s; the tool's argument is written %s=VALUE", flagName(name), command, name)
}

// noteShadowed prints shadowedHint for people after a call that has succeeded, since the tool had a
// default for the shadowed argument. Scripts that mean the command's flag get no new line.
func (p *program) noteShadowed(command string, names []string) {
	if output.IsTerminal(p.stderr) && !p.json() {
		for _, name := range names {
			_, _ = fmt.Fprintln(p.stderr, "note: "+shadowedHint(command, name)) // a failed write can't be reported
		}
	}
}
