package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/output"
)

// runAlone says what the program does without a command: it shows its help, or its version with
// --version, -v or -V.
func (p *program) runAlone(root *cobra.Command) {
	var version, short bool
	flags := root.Flags()
	flags.BoolVarP(&version, "version", "v", false, "print the program's version")
	flags.BoolVarP(&short, "version-too", "V", false, "") // a flag has one short name
	flags.Lookup("version-too").Hidden = true
	root.Args = orHelp(func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) == 0:
			return nil
		case isCode(args[0]) || isConfiguration(args[0]):
			name := output.Clip(args[0])
			return fmt.Errorf("%q isn't a command. `snakepit call %s TOOL` calls one of its tools, `snakepit serve %[2]s` starts a host that runs until Ctrl-C", name, name)
		}
		return unknownCommand(cmd, args[0])
	})
	root.RunE = func(cmd *cobra.Command, _ []string) error {
		p.started = true
		if version || short {
			return p.printVersion()
		}
		return cmd.Help()
	}
}
