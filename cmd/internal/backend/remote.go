package backend

import (
	"cmp"
	"context"
	"crypto/tls"
	"iter"
	"net"
	"net/url"
	"strings"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/output"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// remote is a host that runs elsewhere.
type remote struct{ *client.Client }

var (
	_ Host          = remote{}
	_ Node          = remote{}
	_ OverrideStore = remote{}
)

// Dial connects to the host that listens at target, a socket's path or an address.
func Dial(ctx context.Context, target string) (Host, error) {
	c, err := client.Dial(ctx, target)
	if err != nil {
		return nil, err
	}
	return remote{c}, nil
}

// DialTLS is Dial with the client's certificate in dir.
func DialTLS(ctx context.Context, target, dir string) (Host, error) {
	files, err := link.ClientTLS(link.ClientFiles(dir))
	if err != nil {
		return nil, err
	}
	c, err := client.Dial(ctx, target, client.WithTLS(files))
	if err != nil {
		return nil, err
	}
	return remote{c}, nil
}

// DialURL connects to a host's HTTP listener with a token. It trusts the system's authorities.
func DialURL(ctx context.Context, target, token string) (Host, error) {
	if strings.Contains(target, ",") {
		return nil, output.Usagef("--host takes only one URL; a list is for the addresses of nodes, as HOST:PORT")
	}
	u, err := url.Parse(target)
	if err != nil || token == "" {
		return nil, output.Usagef("a host's URL is http://HOST:PORT or https://HOST:PORT, and needs a token in SNAKEPIT_TOKEN")
	}
	opts := []client.Option{client.WithToken(token)}
	if u.Scheme == "https" {
		opts = append(opts, client.WithTLS(&tls.Config{MinVersion: tls.VersionTLS12}))
	}
	c, err := client.Dial(ctx, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)), opts...)
	if err != nil {
		return nil, err
	}
	return remote{c}, nil
}

// ToolsFor is Tools once the pool of a call's tool has started. A host in this process has started its pools.
func (h remote) ToolsFor(ctx context.Context, inv Invocation, isStream bool) ([]snakepit.Tool, error) {
	return h.Client.ToolsFor(ctx, inv.Tool, isStream, inv.options()...)
}

// Call implements Host.
func (h remote) Call(ctx context.Context, inv Invocation) ([]byte, error) {
	payload, err := snakepit.EncodeArgs(inv.Args)
	if err != nil {
		return nil, err
	}
	return h.CallRaw(ctx, inv.Tool, client.Payload{Data: payload}, inv.options()...)
}

// Stream implements Host.
func (h remote) Stream(ctx context.Context, inv Invocation) iter.Seq2[[]byte, error] {
	return rawChunks(h.Client.Stream(ctx, inv.Tool, inv.Args, inv.options()...))
}

// Status implements Host.
func (h remote) Status(ctx context.Context) (Status, error) {
	st, err := h.Client.Status(ctx)
	if err != nil {
		return Status{}, err
	}
	return statusFromWire(st), nil
}

// Workers implements Host.
func (h remote) Workers(ctx context.Context) ([]WorkerStatus, error) {
	list, err := h.Client.Workers(ctx, "")
	if err != nil {
		return nil, err
	}
	var out []WorkerStatus
	for _, w := range list {
		out = append(out, workerOf(workerFromWire(w)))
	}
	return out, nil
}

// Sessions implements Host.
func (h remote) Sessions(ctx context.Context, pool string) ([]SessionStatus, error) {
	list, err := h.Client.Sessions(ctx, pool)
	if err != nil {
		return nil, err
	}
	var out []SessionStatus
	for _, s := range list {
		out = append(out, sessionOf(sessionFromWire(s)))
	}
	return out, nil
}

// Reload implements Host.
func (h remote) Reload(ctx context.Context, pool string, step func(ReloadStep)) error {
	return h.Client.Reload(ctx, pool, func(r *snakepitv1.ReloadResponse) {
		step(ReloadStep{Pool: r.GetPool(), Total: int(r.GetTotal()), Replaced: int(r.GetReplaced()), Worker: r.GetWorker(), Warning: r.GetWarning()})
	})
}
