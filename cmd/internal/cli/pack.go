package cli

import (
	"cmp"
	"context"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/cmd/internal/packer"
	"github.com/snakepit-go/snakepit/internal/output"
	packfile "github.com/snakepit-go/snakepit/internal/pack"
)

type packFlags struct {
	out, python string
	noPython    bool
}

func (p *program) packCommand() *cobra.Command {
	var f packFlags
	cmd := p.command(&cobra.Command{
		Use:   "pack FILE.py[:CLASS]|FILE.yaml [--out FILE.pack] [--python PYTHON] [--no-python]",
		Short: "Write one file with an adapter, its packages and a Python",
		Long: `Write a pack: one file with the adapter's folder, the SDK, the locked packages with their bytecode,
and a Python. A pack stands wherever an adapter does, also inside a Go program. The machine that
runs it needs no Python and no network. It must have this one's platform, which must be Linux.

The packages are those that the knobs or the adapter's "# /// script" block name, or else the
requirements.txt and pyproject.toml of the adapter's folder. They are installed and locked as by
setup. The Python must be one that can be moved, such as uv's or conda-forge's.

The pack leaves out what deploy does, other packs, and Go's sources and programs. It has no knobs:
of a configuration with one pool, it takes only the adapter, the packages and the Python.

A syntax error in the adapter's own file, or a script block without its end, gives a warning.`,
		Example: `  snakepit pack app/tools.py --out tools.pack
  snakepit pack app/tools.py --python "$(uv python find --managed-python 3.13)"
  snakepit call tools.pack add a=1 b=2`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeSource,
	}, func(ctx context.Context, args []string) error { return p.pack(ctx, args[0], f) })
	cmd.Flags().Var(&pathFlag{&f.out, p.file}, "out", "write to `FILE.pack` (default: the source's name with .pack, in this folder)")
	cmd.Flags().StringVar(&f.python, "python", "", "take the interpreter or environment `PYTHON` (default: the adapter's)")
	cmd.Flags().BoolVar(&f.noPython, "no-python", false, "leave Python out, for machines that have the same version of it")
	cmd.AddCommand(p.command(&cobra.Command{
		Use:   "show FILE.pack",
		Short: "Say what a pack holds",
		Long:  "Show a pack's format, platform and Python, the system libraries that it needs, and its packages with\ntheir licences.",
		Args:  cobra.ExactArgs(1),
	}, func(_ context.Context, args []string) error { return p.showPack(args[0], nil) }))
	return cmd
}

func (p *program) pack(ctx context.Context, source string, f packFlags) error {
	name := filepath.Base(cmp.Or(python.File(source), strings.ReplaceAll(source, ":", "-")))
	out := cmp.Or(f.out, strings.TrimSuffix(name, filepath.Ext(name))+packfile.Extension)
	switch {
	case isPack(source):
		return output.Usagef("%s is a pack already: `snakepit pack show %[1]s` says what it holds", output.Clip(source))
	case !strings.HasSuffix(out, packfile.Extension):
		return output.Usagef("--out %s: the name must end in %s, so that a host recognizes the file as a pack", output.Clip(out), packfile.Extension)
	}
	var from hostFlags
	if err := from.setSource(source); err != nil {
		return err
	}
	l, _, err := p.newLaunch(from)
	if err != nil {
		return err
	}
	if f.python != "" {
		l.Set = append(l.Set, "python="+f.python)
	}
	job := packer.Job{Config: l.Config(), Out: out, NoPython: f.noPython, Progress: io.Discard, Warnings: p.stderr}
	if !p.json() {
		job.Progress = p.stderr // so that a terminal gets a bar
	}
	parts, err := job.Run(ctx)
	if err != nil {
		return asCancelled(ctx, err)
	}
	return p.showPack(out, parts)
}

// showPack shows the parts of a pack if they are known, and else its packages.
func (p *program) showPack(name string, parts []packer.Part) error {
	f, err := packfile.Open(nil, name)
	if err != nil {
		return err
	}
	defer f.Close()
	if p.json() {
		return output.JSON(p.stdout, f.Manifest)
	}
	return packer.Print(p.stdout, name, f, parts)
}
