package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/arguments"
	"github.com/snakepit-go/snakepit/cmd/internal/input"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) configMigrateCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "migrate FILE.exs",
		Short: "Translate a configuration of the Elixir project",
		Long: `Translate the Snakepit configuration of an Elixir project into YAML, and print it. The input is
config.exs or a similar file, or - for stdin.

The command doesn't run any Elixir. It reads what config :snakepit sets unconditionally, if that is
made of keyword lists, maps, lists, tuples, atoms, strings, numbers, and System.get_env with a
default. It leaves out anything else, and names it on stderr with its line. The exit code is then 1.
An option that has no knob here becomes a comment that says what to use instead.`,
		Example: `  snakepit config migrate config/config.exs > snakepit.yaml
  snakepit config check snakepit.yaml`,
		Args: cobra.ExactArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return []cobra.Completion{"exs"}, cobra.ShellCompDirectiveFilterFileExt
		},
	}, func(ctx context.Context, args []string) error { return p.configMigrate(ctx, args[0]) })
}

// migration is what `config migrate -o json` shows.
type migration struct {
	Problems []problemView `json:"problems" doc:"options that couldn't be translated"`
	YAML     string        `json:"yaml" doc:"the configuration"`
}

// problemView is something that couldn't be translated.
type problemView struct {
	Line    int    `json:"line" doc:"line in the script"`
	Message string `json:"message" doc:"why it couldn't be translated"`
}

func (p *program) configMigrate(ctx context.Context, file string) error {
	in := arguments.NewInputs(io.LimitReader(p.stdin, config.MaxScript+1), p.file)
	script, err := input.Read(ctx, func() ([]byte, error) { return in.ReadText(file) })
	if err != nil {
		return err
	}
	m := config.Migrate(file, script)
	if p.json() {
		problems := []problemView{}
		for _, x := range m.Problems {
			problems = append(problems, problemView{x.Line, x.Text})
		}
		err = output.JSON(p.stdout, migration{problems, m.YAML})
	} else {
		_, err = io.WriteString(p.stdout, output.Clean(m.YAML))
	}
	if err != nil || len(m.Problems) == 0 {
		return err
	}
	if !p.json() {
		for _, x := range m.Problems {
			if _, err := fmt.Fprintf(p.stderr, "%s:%d: %s\n", output.Clean(file), x.Line, output.Clean(x.Text)); err != nil {
				return err
			}
		}
	}
	return errdefs.New(errdefs.InvalidConfig, "%s couldn't be translated: migrate those by hand", output.Count(len(m.Problems), "setting", "s"))
}
