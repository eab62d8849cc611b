package tracing_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func parent(flags string) map[string]string {
	return map[string]string{"traceparent": "00-" + strings.Repeat("a", 32) + "-" + strings.Repeat("b", 16) + "-" + flags}
}

func TestSamplingIsDecidedOnce(t *testing.T) {
	for _, c := range []struct {
		ratio             float64
		metadata          map[string]string
		mayBegin, sampled bool
	}{
		{1, nil, true, true},
		{0, nil, true, false},
		{1, nil, false, false},
		{1, parent("zz"), true, true},
		{0, parent("01"), false, true},
		{0, parent("03"), true, true},
		{1, parent("00"), true, false},
		{1, parent("02"), true, false},
	} {
		if span := tracing.NewTracer(c.ratio).Start(t.Context(), c.metadata, "f", c.mayBegin); (span != nil) != c.sampled {
			t.Errorf("%+v: %v", c, span)
		}
	}
}

func TestAnUnsampledCallAllocatesNothing(t *testing.T) {
	tracer, ctx := tracing.NewTracer(0), t.Context()
	if n := testing.AllocsPerRun(100, func() { tracer.Start(ctx, tracing.Inject(ctx, nil), "f", true).Child("run") }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestFullMetadataStayValidAndUnchanged(t *testing.T) {
	full := map[string]string{"k": strings.Repeat("v", names.MaxMetadataBytes-20)}
	got := tracing.NewTracer(1).Start(t.Context(), full, "f", true).InjectForWorker(full)
	if err := names.CheckMetadata(got); err != nil || len(full) != 1 {
		t.Error(err, len(full))
	}
}

func TestSpansThatNobodyTakesAreDroppedAndCounted(t *testing.T) {
	tracer := tracing.NewTracer(1)
	for range tracing.MaxQueued + 7 {
		tracer.Start(t.Context(), nil, "f", true).Finish(errdefs.Where{}, nil)
	}
	if n := len(tracer.Take()); n != tracing.BatchSize || tracer.Dropped() != 7 {
		t.Error(n, tracer.Dropped())
	}
}
