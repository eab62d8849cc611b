package cli

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/cmd/internal/deploying"
	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// deployer runs `snakepit deploy`.
type deployer struct {
	*program

	protectSessions bool
}

func (p *program) deployCommand() *cobra.Command {
	d := &deployer{program: p}
	var rollback, remove bool
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:   "deploy FOLDER | FILE | --rollback [VERSION] | --remove [POOL...]",
		Short: "Bring a folder's code and pools to all nodes",
		Long: `Send a folder to the running host, and roll it out to all nodes of its cluster. The folder's
snakepit.yaml describes the pools. Every node builds their environments and tries a worker. Then the
nodes replace their workers in turn, and no call fails. If the version doesn't start on some node,
the former version stays on all, and the exit code is 1. The rollout goes on after Ctrl-C.

Before any node switches, the new code loads each pool's checkpoints for up to 10 s, and saves nothing.
If it can't, the former version stays. It also stays if it has a pool with memories that the new one
lacks, if sessions would lose calls because no node has room for their checkpoints, or if waiting jobs
would lose their tool, lack one of its arguments or have an unknown one. With
--protect-sessions=false, and in a rollback without that flag, each of these gives only a warning.

A Python FILE stands for its project, or else its folder, with that file as the adapter.

The folder replaces the folder that was deployed before. A deployed pool wins over the pool of the
same name in a node's configuration, also after a restart, until --remove.

The bundle leaves out .git, caches, Python environments, .env, key files, and what .gitignore,
.dockerignore and .snakepitignore list. It may have 256 MiB in 20,000 files and folders, and no link
that leaves the folder. From another machine, a deploy needs an operator's certificate or an
admin's token.`,
		Example: `  snakepit deploy .
  snakepit deploy app --host 10.0.0.1:7070 --set tls_dir=operator
  snakepit deploy app/production.yaml
  snakepit deploy --rollback
  snakepit deploy --remove ml`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
	}, func(ctx context.Context, args []string) error {
		switch {
		case rollback && remove:
			return output.Usagef("give either --rollback or --remove")
		case rollback:
			d.protectSessions = d.protectSessions && cmd.Flags().Changed("protect-sessions")
			return d.rollBackDeploy(ctx, args)
		case remove:
			return d.removeDeploy(ctx, args)
		}
		return d.deployFolder(ctx, args)
	})
	cmd.Flags().BoolVar(&rollback, "rollback", false, "return to the version before, or to VERSION; cancel a deploy or removal under way")
	cmd.Flags().BoolVar(&remove, "remove", false, "remove the named deployed pools, or all; each node's configuration counts again")
	cmd.Flags().BoolVar(&d.protectSessions, "protect-sessions", true, "refuse if sessions would lose calls or memory, or waiting jobs don't fit the code")
	cmd.AddCommand(p.findsOnlyHost(p.deployHistoryCommand()))
	return cmd
}

func (p *program) deployHistoryCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:               "history",
		Short:             "List the deployed versions",
		Long:              "List the latest deploys, rollbacks and removals, the oldest first, with their outcomes.",
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.withDeploys(ctx, func(c deploying.Client) error {
			answer, err := c.ListDeploys(ctx, &snakepitv1.ListDeploysRequest{})
			if err != nil {
				return err
			}
			if p.json() {
				return output.JSON(p.stdout, deploying.History(answer.GetState()))
			}
			return deploying.PrintHistory(p.stdout, deploying.History(answer.GetState()))
		})
	})
}

func (p *deployer) deployFolder(ctx context.Context, args []string) error {
	if len(args) != 1 || args[0] == "" {
		return output.Usagef("name one folder or file, as in `snakepit deploy .`")
	}
	source, err := p.file(args[0])
	if err != nil {
		return err
	}
	file := deploying.ConfigOf(source)
	if err := p.checkDeployConfig(string(file)); err != nil {
		return err
	}
	return file.NameIn(p.rollOut(ctx, file, func(c deploying.Client) (*bundle.Version, error) { return c.Upload(ctx, source) }))
}

func (p *deployer) rollBackDeploy(ctx context.Context, args []string) error {
	request := &snakepitv1.RollBackDeployRequest{ProtectSessions: p.protectSessions}
	if len(args) > 0 {
		number, err := strconv.ParseUint(args[0], 10, 64)
		if err != nil || number == 0 || len(args) > 1 {
			return output.Usagef("--rollback takes nothing, or the number of a version from `snakepit deploy history`")
		}
		request.Number = number
	}
	return p.rollOut(ctx, "", func(c deploying.Client) (*bundle.Version, error) {
		answer, err := c.RollBackDeploy(ctx, request)
		return answer.GetVersion(), err
	})
}

func (p *deployer) removeDeploy(ctx context.Context, pools []string) error {
	return p.rollOut(ctx, "", func(c deploying.Client) (*bundle.Version, error) {
		answer, err := c.RemoveDeploy(ctx, &snakepitv1.RemoveDeployRequest{Pools: pools, ProtectSessions: p.protectSessions, StrandSessions: !p.protectSessions})
		return answer.GetVersion(), err
	})
}

// rollOut begins a rollout, follows it, and prints its result.
func (p *deployer) rollOut(ctx context.Context, file deploying.ConfigFile, begin func(deploying.Client) (*bundle.Version, error)) error {
	if err := p.checkDeploySet(); err != nil {
		return err
	}
	return p.withDeploys(ctx, func(c deploying.Client) error {
		c.Config, c.ProtectSessions = file, p.protectSessions
		v, err := begin(c)
		if err != nil {
			return err
		}
		result, err := c.Follow(ctx, v)
		if err != nil {
			return err
		}
		if p.json() {
			return output.JSON(p.stdout, result)
		}
		_, err = fmt.Fprintln(p.stdout, result)
		return err
	})
}

// deployTarget is a backend.Host that runs in another process.
type deployTarget interface {
	Deploys() snakepitv1.DeploysClient
}

func (p *program) withDeploys(ctx context.Context, f func(deploying.Client) error) error {
	return p.readRegistry(ctx, func(_ context.Context, e backend.Host) error {
		h, ok := e.(deployTarget)
		if !ok {
			return errdefs.New(errdefs.Unimplemented, "this host takes no deploys")
		}
		return f(deploying.Client{DeploysClient: h.Deploys(), Progress: p.progressLines(), Warnings: p.stderr})
	})
}

// awaitsDeploy reports whether a host may start without a pool.
func awaitsDeploy(c *config.Config) bool { return c.ClusterListen != "" || c.AwaitDeploy }

// printDeployed adds each node's deployed version to the status of a cluster.
func printDeployed(ctx context.Context, w io.Writer, node backend.ClusterReader) error {
	h, ok := node.(backend.Host)
	if !ok {
		return nil
	}
	st, _ := h.Status(ctx) // The cluster's status stands without it.
	if st.Deployed == nil {
		return nil
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	return output.Table(w, st.Deployed.Rows())
}
