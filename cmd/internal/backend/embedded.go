package backend

import (
	"context"
	"iter"
	"slices"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/host/postgres"
	"github.com/snakepit-go/snakepit/host/s3"
	"github.com/snakepit-go/snakepit/host/sqlite"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// embedded is a host that runs in this process.
type embedded struct {
	*assembly.Host

	dataDir string // empty: private
}

var _ LocalHost = embedded{}

// Config is the configuration of the host that Launch starts.
func (l LaunchOptions) Config() assembly.Config {
	set := l.Set
	if l.Private {
		set = append(slices.Clone(set), "data_dir=", "instance=")
	}
	return assembly.Config{
		File: l.File, Environ: l.Environ, Adapter: l.Adapter, Workers: l.Workers, DataDir: l.DataDir, Set: set,
		Logger: l.Logger, Output: l.Output, Version: l.Version, Serve: l.Serve, Successor: l.Successor, Inherit: l.Inherit, Watch: l.Watch,
		BesideAdapter: l.BesideAdapter, OnHandOver: l.OnHandOver, OnTakeOver: l.OnTakeOver, Debugger: l.Debugger,
		Progress: l.Progress, OnCall: l.OnCall, OnReload: l.OnReload, S3: s3.Driver(), Jobs: eitherDatabase{}, SkipSchedules: !l.RunsSchedules,
	}
}

// eitherDatabase is the driver that the knob job_database asks for.
type eitherDatabase struct{}

// Check implements jobstore.Driver.
func (eitherDatabase) Check(job jobstore.New) error { return sqlite.Driver().Check(job) }

// Open implements jobstore.Driver.
func (eitherDatabase) Open(ctx context.Context, cfg jobstore.Config) (jobstore.Store, error) {
	if cfg.URL == "" {
		return sqlite.Driver().Open(ctx, cfg)
	}
	return postgres.Driver().Open(ctx, cfg)
}

// Launch starts a host in this process.
func Launch(ctx context.Context, l LaunchOptions) (LocalHost, error) {
	h, err := assembly.Start(ctx, l.Config())
	if err != nil {
		return nil, err
	}
	return embedded{h, l.DataDir}, nil
}

// Membership implements LocalHost.
func (h embedded) Membership() (id, address string) {
	if n := h.Cluster(); n != nil {
		return n.ID(), h.ClusterAddress()
	}
	return "", ""
}

// Call implements Host.
func (h embedded) Call(ctx context.Context, inv Invocation) ([]byte, error) {
	payload, err := snakepit.EncodeArgs(inv.Args)
	if err != nil {
		return nil, err
	}
	if inv.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, inv.Timeout)
		defer cancel()
	}
	r := calls.FromOptions(inv.Tool, snakepit.Apply(inv.options()))
	r.Payload = payload
	r.Awaited = true
	if r.Session == "" {
		r.Affinity = "" // released scripts give a command's own host --affinity without a session
	}
	c, err := h.Invoke(ctx, r)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	m, err := calls.ReadResult(ctx, c, func(p driver.Progress) {
		if inv.OnProgress != nil {
			inv.OnProgress(snakepit.Progress{Done: p.Done, Total: p.Total, Message: p.Message})
		}
	})
	return m.Payload, err
}

// Stream implements Host.
func (h embedded) Stream(ctx context.Context, inv Invocation) iter.Seq2[[]byte, error] {
	return rawChunks(h.Host.Stream(ctx, inv.Tool, inv.Args, inv.options()...))
}

// Status implements Host.
func (h embedded) Status(context.Context) (Status, error) {
	st := h.Host.Status()
	rec := h.Record()
	out := Status{
		Node: st.Node, PID: rec.PID, Version: rec.Version, State: string(st.State),
		StartedAt: st.StartedAt, DataDir: h.dataDir, SessionCount: st.Sessions, Refused: byName(st.Refused), Warnings: h.Warnings(), //nolint:contextcheck // It reads only memory.
	}
	for _, p := range st.Pools {
		out.Pools = append(out.Pools, poolOf(p))
	}
	return out, nil
}

// Workers implements Host.
func (h embedded) Workers(context.Context) ([]WorkerStatus, error) {
	var out []WorkerStatus
	for _, w := range h.Host.Workers("") {
		out = append(out, workerOf(w))
	}
	return out, nil
}

// Reload implements Host.
func (h embedded) Reload(ctx context.Context, name string, step func(ReloadStep)) error {
	return h.Host.Reload(ctx, name, func(r poolstatus.ReloadProgress) {
		step(ReloadStep{Pool: r.Pool, Total: r.Total, Replaced: r.Replaced, Worker: string(r.Worker), Warning: r.Warning})
	})
}

// DrainWorker implements Host.
func (h embedded) DrainWorker(ctx context.Context, id string) error {
	return h.Host.DrainWorker(ctx, driver.WorkerID(id))
}

// KillWorker implements Host.
func (h embedded) KillWorker(ctx context.Context, id string) error {
	return h.Host.KillWorker(ctx, driver.WorkerID(id))
}

// Sessions implements Host.
func (h embedded) Sessions(ctx context.Context, pool string) ([]SessionStatus, error) {
	list, err := h.Host.Sessions(ctx, pool)
	var out []SessionStatus
	for _, s := range list {
		out = append(out, sessionOf(s))
	}
	return out, err
}
