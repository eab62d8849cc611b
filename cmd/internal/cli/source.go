package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/arguments"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/output"
	packfile "github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// isConfiguration reports whether a word names a configuration file.
func isConfiguration(word string) bool {
	return !isProgram(word) && slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(word)))
}

// isCode reports whether a word names Python code or a program, and not a tool: FILE.py, a
// path, or MODULE:CLASS.
func isCode(word string) bool {
	return word != "" && !isConfiguration(word) && (strings.HasSuffix(word, ".py") || strings.ContainsAny(word, `/\:`) || isPack(word))
}

// isPack reports whether a word names a pack. A tool or a module may have such a name too, so the file must exist.
func isPack(word string) bool { return strings.HasSuffix(word, packfile.Extension) && fileExists(word) }

// isProgram reports whether a word is exec:COMMAND.
func isProgram(word string) bool { return strings.HasPrefix(word, "exec:") }

// namesSource reports whether a word can only say what to start. A tool may be called a.py, but
// its name has no slash and no colon.
func namesSource(word string) bool {
	return (isCode(word) || isConfiguration(word)) && !names.Valid(word)
}

// setSource takes a word for --adapter, or for -c if it names a configuration. It's no error if the
// flag already has the same value.
func (f *hostFlags) setSource(word string) error {
	flag, value := "--adapter", &f.adapter
	if isConfiguration(word) {
		flag, value = "--config", &f.config
	}
	if *value != "" && *value != word {
		return output.Usagef("%s and %s %s both name what to start: give only one", output.Clip(word), flag, output.Clip(*value))
	}
	*value = word
	return nil
}

// oneSource checks the arguments of serve.
func oneSource(_ *cobra.Command, args []string) error {
	switch {
	case len(args) > 1:
		return fmt.Errorf("unexpected argument %q: to serve several adapters, list them under `pools` in a configuration", output.Clip(args[1]))
	case len(args) == 1 && args[0] == "help":
		return errors.New("\"help\" isn't an adapter") // orHelp turns this error into the help
	}
	return nil
}

// completeSource completes the file to start.
func completeSource(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return []cobra.Completion{"py", "yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt
}

// readSource takes what to start from the words of call, if they begin with it, and gives the tool and
// what stands after it. A tool may be called a.py too: only a second name makes the first name a file.
func (f *callFlags) readSource(words []string) (tool string, rest []string, err error) {
	first := words[0]
	mayBeFile := isCode(first) || isConfiguration(first) || strings.HasSuffix(first, packfile.Extension)
	fileBeforeTool := mayBeFile && len(words) > 1 && names.Valid(words[1])
	if namesSource(first) || fileBeforeTool {
		if err := f.setSource(first); err != nil {
			return "", nil, err
		}
		words = words[1:]
	}
	if len(words) == 0 || arguments.HasFlags(words[:1]) {
		return "", nil, output.Usagef("say which tool to call: snakepit call %s TOOL; `snakepit tools %[1]s` lists them", output.Clip(first))
	}
	return words[0], words[1:], nil
}

// orFile adds a hint to the error about a missing tool or host, if the tool's name may be meant as a
// file.
func orFile(err error, tool string, f callFlags) error {
	reason := errdefs.ReasonOf(err)
	mayBeFile := isCode(tool) || isConfiguration(tool)
	notFound := reason == errdefs.ToolNotFound || reason == errdefs.HostUnreachable
	if !mayBeFile || f.adapter != "" || !notFound {
		return err
	}
	e := *errdefs.Of(err)
	e.Hint = fmt.Sprintf("if %s is a file, say which of its tools to call: snakepit call %[1]s TOOL; `snakepit tools %[1]s` lists them", output.Clip(tool))
	return &e
}
