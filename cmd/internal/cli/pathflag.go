package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

// pathFlag is a flag that takes a path. Shells expand the ~ of `--dir ~/tls`, and leave
// that of `--dir=~/tls` to the program.
type pathFlag struct {
	value  *string
	expand func(path string) (string, error)
}

var _ pflag.Value = (*pathFlag)(nil)

func (f *pathFlag) String() string { return *f.value }
func (f *pathFlag) Type() string   { return "string" }

func (f *pathFlag) Set(text string) (err error) {
	*f.value, err = f.expand(text)
	return err
}

// file is the path of a file that the command line or a variable names, with the home
// folder in the place of ~.
func (p *program) file(name string) (string, error) {
	path, err := userfile.Expand(name, userfile.Home(p.getenv))
	if err != nil {
		return "", output.AsUsage(err)
	}
	return path, nil
}

// folder is like file, but for the path of a folder.
func (p *program) folder(name string) (string, error) {
	path, err := userfile.ExpandFolder(name, userfile.Home(p.getenv))
	if err != nil {
		return "", output.AsUsage(err)
	}
	return path, nil
}

// addFolderFlag adds a flag that names a folder.
func (p *program) addFolderFlag(cmd *cobra.Command, flags *pflag.FlagSet, value *string, name, usage string) {
	flags.Var(&pathFlag{value, p.folder}, name, usage)
	complete(cmd, name, cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs))
}
