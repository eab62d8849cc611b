package assembly

import (
	"context"
	"iter"
	"os"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/assembly/internal/telemetry"
	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/otelenv"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Events is embed.Host.Events, which has its description.
func (h *Host) Events(ctx context.Context) iter.Seq2[events.Event, error] {
	return func(yield func(events.Event, error) bool) {
		for e := range h.telemetry.History().Read(ctx, h.done) {
			if !yield(e, nil) {
				return
			}
		}
		err := h.refuseEnded()
		if err == nil {
			err = errdefs.Ended(ctx, "while events were read")
		}
		yield(events.Event{}, err)
	}
}

// Metrics returns the metrics of the host and its adapters, for a program's own Prometheus registry.
func (h *Host) Metrics() prometheus.Collector { return h.telemetry }

// openTelemetry makes the hub.
func (h *Host) openTelemetry(ctx context.Context) {
	k := h.set.host
	h.telemetry = telemetry.NewHub(telemetry.Config{
		Version: h.record.Version, Pools: namesOf(h.set.pools), Snapshot: func() telemetry.Snapshot { return h.snapshot(context.WithoutCancel(ctx)) },
		OTLP:    telemetry.OTLP{Endpoint: k.OTLPEndpoint, GRPC: k.OTLPProtocol == "grpc", Interval: k.OTLPInterval, TraceRatio: k.TraceRatio},
		Export:  new(otelenv.Resolve(h.set.loaded, os.Getenv)),
		Allowed: k.AdapterTelemetry, MaxSeries: k.AdapterSeries, Logger: h.logger.Named("telemetry"), Policy: h.logPolicy,
	})
}

func (h *Host) snapshot(ctx context.Context) telemetry.Snapshot {
	s := telemetry.Snapshot{
		Status: h.engine.Status(), Workers: h.workersWithDeviceMemory(ctx, ""), Tools: h.engine.ToolCalls(),
		CPUSeconds: map[driver.WorkerID]float64{}, Healthy: map[string]bool{},
		MaxSessions: h.set.host.MaxSessions, Shims: h.launcher.Shims(), BackupFailed: h.backups.Load().hasFailed(),
		Memory: h.engine.MemoryStats(), MemoryStore: h.memory.usage(),
	}
	count, store := h.engine.SessionFullness(ctx)
	s.SessionsUsed, s.StoreUsed = count.Ratio, store.Ratio
	for _, w := range s.Workers {
		s.CPUSeconds[w.ID] = proc.CPUSeconds(proc.ID{PID: w.Process.PID, Start: w.Process.StartTime})
	}
	pools := h.engine.Pools()
	for i, err := range h.health.checkPools(ctx, pools) {
		s.Healthy[pools[i]] = err == nil
	}
	if h.registry != nil {
		o := h.registry.Overview()
		s.Disk, s.DiskFailing = datadir.DiskOf(h.dirs.Data()), h.registry.DiskTrouble() != nil
		s.Disk.Write = max(o.DiskHangs, o.DiskWrite)
	}
	if summary, ended, isOpen := h.jobs.Census(); isOpen {
		s.StoredJobs, s.EndedJobs = &summary, ended
	}
	if h.node != nil {
		s.Cluster = new(h.node.ClusterView().View())
	}
	return s
}
