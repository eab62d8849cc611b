package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/sdk"
	"github.com/snakepit-go/snakepit/internal/output"
)

func (p *program) installSDKCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "install-sdk [FOLDER|PYTHON]",
		Short: "Install the Python SDK into an environment",
		Long: `Install the Python SDK that fits this program, with pip or uv. That downloads the SDK's
dependencies.

FOLDER is a virtual or conda environment. If it doesn't exist, uv creates it, or python3 if uv isn't
on PATH. PYTHON is an interpreter, as a path or as a name on PATH. If you name neither, the SDK goes
into the environment of the knob python, or else into the active environment, or else into .venv in
this folder. Workers find it there from then on.

If the environment already has this SDK, nothing changes. Another version of the SDK is replaced. If
that version came in one wheel with the snakepit program, the environment's copy of the program is
replaced by this program too.`,
		Example: `  snakepit install-sdk
  snakepit install-sdk ~/envs/tools
  snakepit install-sdk /usr/local/bin/python3`,
		Args:              oneEnvironment,
		ValidArgsFunction: firstPath,
	}, func(ctx context.Context, args []string) error {
		name := ""
		if len(args) > 0 {
			name = args[0]
		}
		return asCancelled(ctx, p.installSDK(ctx, name))
	})
}

// oneEnvironment checks the arguments of install-sdk. The word help asks for help: an environment of
// that name is ./help.
func oneEnvironment(cmd *cobra.Command, args []string) error {
	if len(args) == 1 && args[0] == "help" {
		return errors.New("\"help\" isn't an environment") // orHelp turns this error into the help
	}
	return cobra.MaximumNArgs(1)(cmd, args)
}

// firstPath completes a path as the command's only argument.
func firstPath(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return nil, cobra.ShellCompDirectiveDefault
}

func (p *program) installSDK(ctx context.Context, name string) error {
	if p.opts.host != "" {
		return output.Usagef("install-sdk can't take --host: it installs on this machine")
	}
	if name == "" {
		c, err := p.settings()
		if err != nil {
			return err
		}
		name = c.Python
	}
	name, err := p.file(name)
	if err != nil {
		return err
	}
	r, err := sdk.Install(ctx, name, func(line string) {
		if !p.json() {
			_, _ = fmt.Fprintln(p.stderr, output.Clean(line)) // it's only progress
		}
	})
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, r)
	}
	where, verb := r.Environment, "is installed"
	if where == "" {
		where = r.Python
	}
	if !r.Installed {
		verb = "was installed already"
	}
	_, err = fmt.Fprintln(p.stdout, output.Clean(fmt.Sprintf("the SDK %s %s in %s (Python %s)", r.Version, verb, where, r.PythonVersion)))
	return err
}
