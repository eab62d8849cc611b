package tracing

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"
)

const (
	// MaxQueued is how many spans may wait for their export. Further ones are dropped.
	MaxQueued = 8192
	// BatchSize is how many spans Take returns at most.
	BatchSize = 256
)

// Tracer samples calls, and queues finished spans. A nil Tracer starts none.
type Tracer struct {
	// IgnoresParents lets the ratio decide also for a call whose caller has decided. Set it before
	// the first Start.
	IgnoresParents bool

	ratio float64
	batch chan struct{}

	mu      sync.Mutex // guards the fields below; only sampled calls take it
	queued  []*Span
	dropped uint64
}

// NewTracer samples a share of the calls that belong to no trace yet, from 0 to 1.
func NewTracer(ratio float64) *Tracer { return &Tracer{ratio: ratio, batch: make(chan struct{}, 1)} }

// Start begins a span under the parent span that metadata name, and returns nil if the parent isn't
// sampled. If they name no span and mayBegin is set, the ratio decides whether a new trace begins.
func (t *Tracer) Start(ctx context.Context, metadata map[string]string, name string, mayBegin bool) *Span {
	if t == nil {
		return nil
	}
	if Has(metadata) {
		if parent := trace.SpanContextFromContext(Extract(ctx, metadata)); parent.IsValid() {
			if t.IgnoresParents {
				parent = parent.WithTraceFlags(parent.TraceFlags().WithSampled(t.samples(parent.TraceID())))
			}
			return t.under(parent, name, trace.SpanKindServer)
		}
	}
	high, low := newID(), newID()
	root := trace.SpanContextConfig{TraceFlags: trace.FlagsSampled}
	copy(root.TraceID[:8], high[:])
	copy(root.TraceID[8:], low[:])
	if !mayBegin || !t.samples(root.TraceID) {
		return nil
	}
	return t.under(trace.NewSpanContext(root), name, trace.SpanKindServer)
}

// samples decides by a trace's id, so that all nodes and all nested calls decide alike.
func (t *Tracer) samples(id trace.TraceID) bool {
	return binary.BigEndian.Uint64(id[8:])>>1 < uint64(min(max(t.ratio, 0), 1)*(1<<63))
}

func (t *Tracer) under(parent trace.SpanContext, name string, kind trace.SpanKind) *Span {
	if !parent.IsSampled() {
		return nil
	}
	return &Span{tracer: t, Context: parent.WithSpanID(newID()), Parent: parent.SpanID(), Name: name, Kind: kind, Start: time.Now()}
}

func newID() (id trace.SpanID) {
	binary.BigEndian.PutUint64(id[:], max(rand.Uint64(), 1)) //nolint:gosec // ids are no secrets
	return id
}

// Add queues a finished span.
func (t *Tracer) Add(s *Span) {
	if t.enqueue(s) >= BatchSize {
		select {
		case t.batch <- struct{}{}:
		default:
		}
	}
}

func (t *Tracer) enqueue(s *Span) (queued int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queued) < MaxQueued {
		t.queued = append(t.queued, s)
	} else {
		t.dropped++
	}
	return len(t.queued)
}

// Batch gets a value when BatchSize spans wait.
func (t *Tracer) Batch() <-chan struct{} { return t.batch }

// Take removes the oldest spans from the queue.
func (t *Tracer) Take() (spans []*Span) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := min(len(t.queued), BatchSize)
	spans = t.queued[:n:n]
	t.queued = t.queued[n:]
	return spans
}

// Dropped is the number of spans that found the queue full.
func (t *Tracer) Dropped() uint64 {
	if t == nil {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.dropped
}
