package telemetry

import (
	"context"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

const (
	maxDetail = 512
	// logAgain is how often one kind of incident of one pool is logged at most.
	logAgain = time.Minute
)

type eventKey struct {
	pool string
	kind events.Kind
}

type eventCount struct {
	total    atomic.Uint64
	loggedAt time.Time // only logIncidents uses it
}

// newEventCounts makes every series at the start, because Prometheus sees no increase in a series
// that begins at 1.
func newEventCounts(pools []string) map[eventKey]*eventCount {
	counts := map[eventKey]*eventCount{}
	for _, e := range events.Catalogue() {
		owners := []string{""}
		if e.OfPool {
			owners = pools
		}
		for _, pool := range owners {
			counts[eventKey{pool, e.Kind}] = &eventCount{}
		}
	}
	delete(counts, eventKey{kind: events.Missed}) // Missed happens to a reader of events, and not to the host.
	return counts
}

// Emit counts and remembers an event that happens now. It doesn't block.
func (h *Hub) Emit(e events.Event) {
	e.At, e.Detail = time.Now(), names.Line(h.cfg.Policy.Redact(e.Detail), maxDetail)
	if c := h.events()[eventKey{e.Pool, e.Kind}]; c != nil {
		c.total.Add(1)
	}
	h.history.Add(e)
}

// PoolEvent emits an event of the engine.
func (h *Hub) PoolEvent(e poolstatus.Event) {
	out := events.Event{Kind: events.Kind(e.Kind), Pool: e.Pool, Worker: string(e.Worker), Reason: string(e.Reason), Detail: e.Detail}
	if e.Kind == poolstatus.EventWorkerRecycled {
		out.Reason, out.Detail = e.Detail, ""
	}
	h.Emit(out)
}

// ClusterEvent emits an event of the registry.
func (h *Hub) ClusterEvent(e members.Event) {
	fields := map[string]string{"node": e.Node}
	if e.To != "" {
		fields["to"] = e.To
	}
	if e.Sessions > 0 {
		fields["sessions"] = strconv.Itoa(e.Sessions)
	}
	h.Emit(events.Event{Kind: events.Kind(e.Kind), Detail: e.Text(), Fields: fields})
}

// WorkerStarted implements plugin.Observer.
func (h *Hub) WorkerStarted(pool string, id driver.WorkerID) {
	h.reporting.Lock()
	h.rankOf(id)
	h.reporting.Unlock()
	h.Emit(events.Event{Kind: events.WorkerStarted, Pool: pool, Worker: string(id)})
}

// WorkerEnded implements plugin.Observer.
func (h *Hub) WorkerEnded(pool string, id driver.WorkerID) {
	h.forgetWorker(pool, id)
	h.Emit(events.Event{Kind: events.WorkerEnded, Pool: pool, Worker: string(id)})
}

// ShimDied implements plugin.Observer.
func (h *Hub) ShimDied(err error) { h.Emit(events.Event{Kind: events.ShimDied, Detail: err.Error()}) }

// logIncidents writes the events that cost calls at the log's default level, until ctx ends. It
// reads them from the history, so that no caller waits for the log.
func (h *Hub) logIncidents(ctx context.Context) {
	for e := range h.history.Read(context.WithoutCancel(ctx), ctx.Done()) {
		c := h.events()[eventKey{e.Pool, e.Kind}]
		if c == nil || !h.isIncident(e.Kind) || e.At.Sub(c.loggedAt) < logAgain {
			continue
		}
		c.loggedAt = e.At
		fields := []any{"pool", e.Pool, "detail", e.Detail, "since_start", c.total.Load()}
		if e.Worker != "" {
			fields = append(fields, "worker", e.Worker)
		}
		h.cfg.Logger.Error(string(e.Kind), fields...)
	}
}

func (h *Hub) isIncident(kind events.Kind) bool {
	if kind == events.WorkerDied || kind == events.WorkerKilled || kind == events.WorkerTainted {
		return !h.cfg.Logger.IsWarn() // the pool logs each of them as a warning
	}
	return kind == events.QueueFull || kind == events.BreakerOpened
}
