package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

func (p *program) reloadCommand() *cobra.Command {
	var whole bool
	cmd := p.command(&cobra.Command{
		Use:   "reload [POOL] [--config]",
		Short: "Replace workers by new ones, or read the configuration again",
		Long: `Replace the workers of a pool, or of all pools, so that they load new code. They are replaced a few
at a time. Each new worker starts first, and then the old one finishes its calls and stops, so no
call fails. The command returns when the last old worker is gone. If a new worker can't start, the
command fails, and the remaining old workers keep serving. They do so after Ctrl-C too. Sessions
continue on the new workers, with their state, their session.memory, and what the adapter's session
hooks pass on. If on_session_save fails, the old worker stays for that session, and the command fails
once the other workers are replaced. A warning names the sessions that lose calls, since their
checkpoints can't be stored. A pool of a pack gets the pack that is there now.

With --config, the host reads its configuration file again and applies what has changed. SIGHUP does
the same. Most knobs of pools apply at once. For a new adapter, interpreter, variables or limits,
the workers are replaced. With the knob reload_pools, new pools start, and pools that the file lacks
finish their calls and stop.
The command lists changes that need a restart, but doesn't apply them. If
the file has an error, nothing changes. If a pool's new workers can't start, its old workers keep
serving, and the exit code is 1.`,
		Example: `  snakepit reload
  snakepit reload ml
  snakepit reload --config`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: p.completePoolName,
	}, func(ctx context.Context, args []string) error {
		switch {
		case whole && len(args) > 0:
			return output.Usagef("--config is for the whole host: leave the pool out")
		case whole:
			return p.withHost(ctx, p.reloadConfig)
		}
		pool := ""
		if len(args) > 0 {
			pool = args[0]
		}
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.reload(ctx, e, pool) })
	})
	cmd.Flags().BoolVar(&whole, "config", false, "read the configuration file again, and apply its changes")
	cmd.Flags().VarP(&pathFlag{&p.opts.config, p.file}, "config-file", "c", "talk to the host that runs with the configuration `FILE` (default: $SNAKEPIT_CONFIG)")
	complete(cmd, "config-file", yamlFiles)
	return cmd
}

func (p *program) reload(ctx context.Context, e backend.Host, pool string) error {
	var pools []backend.ReloadStep // the latest step of each pool
	err := e.Reload(ctx, pool, func(s backend.ReloadStep) {
		if len(pools) == 0 || pools[len(pools)-1].Pool != s.Pool {
			pools = append(pools, s)
		}
		pools[len(pools)-1] = s
		if s.Worker != "" && !p.json() {
			_, _ = fmt.Fprintf(p.stderr, "%s: %d of %d replaced\n", output.Cell(s.Pool), s.Replaced, s.Total)
		}
		if s.Warning != "" {
			_, _ = fmt.Fprintf(p.stderr, "warning: %s\n", output.Cell(s.Warning))
		}
	})
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, output.Filled(pools))
	}
	for _, s := range pools {
		if _, err := fmt.Fprintf(p.stdout, "reloaded pool=%s workers=%d\n", output.Cell(s.Pool), s.Replaced); err != nil {
			return err
		}
	}
	return nil
}
