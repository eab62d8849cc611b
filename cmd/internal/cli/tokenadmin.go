package cli

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/joining"
	"github.com/snakepit-go/snakepit/internal/tokens"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// tokenHostWait is how long a token command waits for a host that starts or hangs. After that the
// command works on the data directory.
const tokenHostWait = 5 * time.Second

type tokenAction func(ctx context.Context, admin tokens.Admin, args []string) error

// withTokens runs a command on the host of --host, or else on the host of the data directory. If
// that host doesn't answer or keeps no tokens, the command runs on the directory itself.
func (p *program) withTokens(run tokenAction) func(context.Context, []string) error {
	return func(ctx context.Context, args []string) error {
		if p.opts.host != "" {
			return p.withHost(ctx, func(ctx context.Context, h backend.Host) error { return run.onHost(ctx, h, args) })
		}
		dir, err := p.dataDir()
		if err != nil {
			return err
		}
		if h := p.hostOfDataDir(ctx, dir); h != nil {
			defer func() { _ = h.Close() }() // the command has its answer
			if err := run.onHost(ctx, h, args); errdefs.ReasonOf(err) != errdefs.Unimplemented {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		return run(ctx, tokens.DataDir(dir), args)
	}
}

// hostTokens are the tokens of a running host.
type hostTokens struct {
	tokens.Remote

	host backend.Host
}

// warnIfTokensOutdated warns if a node can't know which tokens the cluster has now.
func (p *program) warnIfTokensOutdated(ctx context.Context, admin tokens.Admin) {
	switch admin := admin.(type) {
	case hostTokens:
		p.warnIfCutOff(ctx, admin.host)
	case tokens.DataDir:
		if admin.IsNode() {
			p.warnOfOutdated("doesn't answer")
		}
	}
}

// nodesAway names the members that may not have learned of a change.
func nodesAway(ctx context.Context, admin tokens.Admin) (labels []string) {
	remote, isRemote := admin.(hostTokens)
	if !isRemote {
		return nil
	}
	c, _ := several(ctx, remote.host)
	for _, n := range c.Nodes {
		if n.Member && (!n.LeaseHeld || isBehind(c, n.ID)) {
			labels = append(labels, n.Label())
		}
	}
	return labels
}

type hostWithTokens interface {
	Access() snakepitv1.AccessClient
}

func (run tokenAction) onHost(ctx context.Context, h backend.Host, args []string) error {
	if api, ok := h.(hostWithTokens); ok {
		if err := run(ctx, hostTokens{tokens.Remote{API: api.Access()}, h}, args); errdefs.ReasonOf(err) != errdefs.Unimplemented {
			return err
		}
	}
	e := errdefs.New(errdefs.Unimplemented, "this host has no data directory for tokens")
	return withHintOf(e, "run the command on the host's machine, with --data-dir or -c instead of --host")
}

// hostOfDataDir connects to the host that runs in a data directory; nil: none answers. A copy of a
// directory has the original's host.json, but isn't that host's.
func (p *program) hostOfDataDir(ctx context.Context, dir string) backend.Host {
	r, err := discover.ReadRecord(dir)
	if err != nil || r.Socket == "" || !files.Same(dir, r.DataDir) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, tokenHostWait)
	defer cancel()
	h, err := p.dial(ctx, discover.SocketTarget(r.Socket))
	if err != nil {
		return nil
	}
	return h
}

// isOfNode reports whether a data directory is a node's, also if that node has never served.
func (p *program) isOfNode(dir string) bool {
	if _, waits := joining.Read(dir); waits {
		return true
	}
	if _, err := os.Stat(link.NodeFiles(filepath.Join(dir, "tls")).Certificate); err == nil {
		return true
	}
	c, err := p.location()
	return err == nil && c.ClusterListen != ""
}
