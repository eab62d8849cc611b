package telemetry

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/host/internal/logging"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/otelenv"
)

// Config configures a Hub. All fields but OTLP and Export must be set.
type Config struct {
	Version  string
	Pools    []string
	Snapshot func() Snapshot
	OTLP     OTLP
	// Export is what OpenTelemetry's variables make of OTLP's endpoint and ratio; nil: they aren't read.
	Export *otelenv.Export
	// Allowed are patterns of the names of metrics and events that adapters may report.
	Allowed []string
	// MaxSeries is how many combinations of label values such a metric may have in one pool.
	MaxSeries int
	Logger    hclog.Logger
	Policy    *logging.Policy // hides secrets in events, labels and attributes
}

// Hub collects what a host and its adapters report. It implements plugin.Observer.
type Hub struct {
	cfg         Config
	started     time.Time
	tracer      *tracing.Tracer
	history     events.History
	eventCounts atomic.Pointer[map[eventKey]*eventCount] // SetPools replaces the map
	dropped     struct{ notAllowed, invalid, limit, overflow, inWorker, export atomic.Uint64 }

	scraping  sync.Mutex // held for a whole scrape, so that snapshots are in order; guards the next two
	workerCPU map[driver.WorkerID]float64
	poolCPU   map[string]float64

	reporting sync.Mutex // guards the fields below; one report is decoded at a time
	ranks     map[driver.WorkerID]uint64
	lastRank  uint64
	families  map[string]*family
	adapters  map[string]*adapter // by pool
}

// NewHub makes a Hub. It starts nothing: call [Hub.Run].
func NewHub(cfg Config) *Hub {
	if cfg.Export == nil {
		cfg.Export = cfg.OTLP.export()
	}
	h := &Hub{
		cfg: cfg, started: time.Now(),
		poolCPU: map[string]float64{}, families: map[string]*family{}, ranks: map[driver.WorkerID]uint64{}, adapters: map[string]*adapter{},
	}
	h.eventCounts.Store(new(newEventCounts(cfg.Pools)))
	if cfg.Export.Traces.URL != "" {
		h.tracer = tracing.NewTracer(cfg.Export.TraceRatio)
		h.tracer.IgnoresParents = cfg.Export.IgnoresParents
	}
	return h
}

// Tracer returns the tracer that records spans for the export; nil: no spans are exported.
func (h *Hub) Tracer() *tracing.Tracer { return h.tracer }

// History returns the events that the host remembers.
func (h *Hub) History() *events.History { return &h.history }
