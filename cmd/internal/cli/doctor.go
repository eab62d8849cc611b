package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/doctor"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) doctorCommand() *cobra.Command {
	var fix bool
	cmd := p.command(&cobra.Command{
		Use:   "doctor [FILE.py[:CLASS]|MODULE[:CLASS]|FILE.yaml] [--fix]",
		Short: "Check whether a host can run here",
		Long: `Check the configuration, each pool and this machine. A line begins with ✓ if all is well, with ! if
something works less well than it could, and with ✗ if something doesn't work. Below such a line,
the command says what to do. The exit code is 1 if any line has ✗.

The command starts and stops one worker of each pool, so the adapter's setup runs. Without a file,
it uses snakepit.yaml if that exists.`,
		Example: `  snakepit doctor
  snakepit doctor tools.py --fix`,
		Args:              oneSource,
		ValidArgsFunction: completeSource,
	}, func(ctx context.Context, args []string) error { return p.doctor(ctx, args, fix) })
	cmd.Flags().BoolVar(&fix, "fix", false, "build missing environments, and make the folder of sockets private")
	return cmd
}

func (p *program) doctor(ctx context.Context, args []string, fix bool) error {
	var all []doctor.Finding
	var failed []string
	d := doctor.Doctor{Fix: fix, Now: time.Now(), Hardware: p.detect, Progress: p.progressLines(), Report: func(f doctor.Finding) {
		all = append(all, f)
		if f.Status == doctor.Failed {
			failed = append(failed, f.Check)
		}
		if !p.json() {
			_ = printLines(p.stdout, f.String()) // if the write fails, the exit code still gives the result
		}
	}}
	cfg, err := p.project(args)
	d.DataDir = cfg.DataDir
	d.NoAdapter = cfg.Adapter == noAdapter
	if err == nil {
		d.Preflight, err = assembly.Examine(cfg)
	}
	d.Run(ctx, err)
	if p.json() {
		if err := output.JSON(p.stdout, all); err != nil {
			return err
		}
	}
	if len(failed) > 0 {
		return errdefs.New(errdefs.InvalidConfig, "see to: %s", strings.Join(slices.Compact(failed), ", "))
	}
	return nil
}
