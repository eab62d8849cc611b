package cli

import (
	"context"
	"embed"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

//go:embed all:template
var template embed.FS

var projectName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9]*([_-][A-Za-z0-9]+)*$`)

type generated struct {
	Files []string `json:"files" doc:"paths of the new files"`
}

func (p *program) genCommand() *cobra.Command {
	cmd := p.command(&cobra.Command{
		Use:     "gen",
		Short:   "Write a new adapter, or a typed Go client",
		Long:    "snakepit gen adapter writes an adapter with its tests, and snakepit gen go a typed Go client.",
		Example: "  snakepit gen adapter words\n  snakepit gen go tools.py --out tools.gen.go",
		Args:    cobra.NoArgs,
	}, func(context.Context, []string) error {
		return output.Usagef("say what to write: snakepit gen adapter NAME, or snakepit gen go FILE.py")
	})
	cmd.AddCommand(p.genAdapterCommand(), p.genGoCommand())
	return cmd
}

func (p *program) genAdapterCommand() *cobra.Command {
	var isAsync bool
	cmd := p.command(&cobra.Command{
		Use:               "adapter NAME",
		Short:             "Write a folder with an adapter, its tests and its configuration",
		Long:              `Make the folder NAME, with a typed adapter, its tests, pyproject.toml and snakepit.yaml.`,
		Example:           `  snakepit gen adapter words && cd words && snakepit setup && .venv/bin/pytest`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(_ context.Context, args []string) error {
		files, err := generate(args[0], isAsync)
		if err != nil {
			return err
		}
		if p.json() {
			return output.JSON(p.stdout, generated{files})
		}
		return printLines(p.stdout, strings.Join(files, "\n")+"\n\nNext, in that folder:\n  snakepit setup\n  .venv/bin/pytest\n  snakepit dev\n")
	})
	cmd.Flags().BoolVar(&isAsync, "async", false, "write async def tools, with 32 slots for each worker")
	return cmd
}

// asyncChanges are the pairs of old and new text that make the template's tools async.
func asyncChanges() []string {
	return []string{
		"slots = 1", "slots = 32",
		"    def ", "    async def ",
		"Iterator", "AsyncIterator",
	}
}

// generate writes a new project into dir. The project's module gets a suffix, so that a name like json
// or class hides nothing of Python's.
func generate(dir string, isAsync bool) (files []string, err error) {
	name := filepath.Base(dir)
	if !projectName.MatchString(name) {
		return nil, output.Usagef("%q can't be a project's name: use letters, digits, - and _, and begin with a letter", output.Clip(name))
	}
	if err := os.Mkdir(dir, 0o777); errors.Is(err, fs.ErrExist) { //nolint:gosec // the umask decides
		return nil, errdefs.New(errdefs.Exists, "%s is there already: choose another name", dir)
	}
	moduleName := strings.ToLower(strings.ReplaceAll(name, "-", "_")) + "_tools"
	changes := []string{
		"example_tools", moduleName,
		"example-project", name,
		".template", "",
	}
	if isAsync {
		changes = append(changes, asyncChanges()...)
	}
	fill := strings.NewReplacer(changes...)
	entries, err := template.ReadDir("template")
	for _, e := range entries {
		text, _ := template.ReadFile("template/" + e.Name()) // it's embedded
		path := filepath.Join(dir, fill.Replace(e.Name()))
		if err := os.WriteFile(path, []byte(fill.Replace(string(text))), 0o666); err != nil { //nolint:gosec // as above
			return files, err
		}
		files = append(files, path)
	}
	return files, err
}
