package tracing

import (
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Span is one timed step of a sampled call.
type Span struct {
	tracer *Tracer

	Context    trace.SpanContext
	Parent     trace.SpanID // zero: it begins its trace
	Name       string
	Kind       trace.SpanKind
	Start, End time.Time
	Attributes []attribute.KeyValue
	// ErrorType is an error's reason, or the class of an exception; empty: the step succeeded.
	// Messages may quote arguments, so a span has none.
	ErrorType string
	// Scope and ScopeVersion name the library that has made the span; empty: Snakepit.
	Scope, ScopeVersion string
}

// Child begins a span under s. It returns nil if s is nil.
func (s *Span) Child(name string) *Span {
	if s == nil {
		return nil
	}
	return s.tracer.under(s.Context, name, trace.SpanKindInternal)
}

// Inject returns metadata that name s, in place of any other span.
func (s *Span) Inject(metadata map[string]string) map[string]string {
	return naming(s.Context, metadata)
}

// InjectForWorker is Inject, and asks the worker to report its own spans.
func (s *Span) InjectForWorker(metadata map[string]string) map[string]string {
	return with(s.Inject(metadata), spansKey, "1")
}

// Finish ends the span, and queues it with the parts of where that are set.
func (s *Span) Finish(where errdefs.Where, err error) { s.FinishAt(time.Now(), where, err) }

// FinishAt is Finish for a span that has ended earlier.
func (s *Span) FinishAt(end time.Time, where errdefs.Where, err error) {
	s.End = end
	if where.Tool != "" {
		s.Attributes = append(s.Attributes, attribute.String("rpc.system.name", "snakepit"))
	}
	for _, a := range [...][2]string{
		{"rpc.method", where.Tool},
		{"snakepit.pool", where.Pool},
		{"snakepit.worker", where.Worker},
		{"snakepit.session", where.Session},
		{"snakepit.call", where.Call},
	} {
		if a[1] != "" {
			s.Attributes = append(s.Attributes, attribute.String(a[0], names.Line(a[1], names.MaxID)))
		}
	}
	if err != nil {
		s.ErrorType = names.Line(string(errdefs.ReasonOf(err)), names.MaxName)
	}
	s.Name = names.Line(s.Name, names.MaxID)
	s.tracer.Add(s)
}
