package loadgen_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/loadgen"
)

func TestCallsOfKnownLengthGiveTheirRateQuantilesAndHistogram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		r := loadgen.Load{Callers: 2, Duration: 3 * time.Second}.Run(t.Context(), func(_ context.Context, caller int) error {
			time.Sleep([]time.Duration{ms, 3 * ms}[caller])
			return nil
		})
		if r.Calls != 4000 || int(r.Rate()) != 1333 || r.Quantile(0.5) != ms || r.Quantile(0.9) != 3*ms || r.Longest != 3*ms {
			t.Errorf("%d calls, %v a second, p50 %v, p90 %v, longest %v", r.Calls, r.Rate(), r.Quantile(0.5), r.Quantile(0.9), r.Longest)
		}
		want := []loadgen.Bucket{{UpTo: ms, Share: 0.75}, {UpTo: 3 * ms / 2}, {UpTo: 2 * ms}, {UpTo: 3 * ms, Share: 0.25}}
		if got := r.Histogram(); !slices.Equal(got, want) {
			t.Errorf("histogram %v, want %v", got, want)
		}
	})
}

func TestFailedCallsAreCountedAndNotTimed(t *testing.T) {
	r := loadgen.Load{Callers: 7, Calls: 100}.Run(t.Context(), func(context.Context, int) error { return io.EOF })
	if r.Failed != 100 || r.Calls != 0 || !errors.Is(r.Err, io.EOF) || r.Quantile(0.5) != 0 || r.Histogram() != nil {
		t.Errorf("%+v", r)
	}
}

func TestCallThatIsCutShortIsNoFailure(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r := loadgen.Load{Callers: 1}.Run(ctx, func(ctx context.Context, _ int) error { cancel(); return ctx.Err() })
	if r.Failed != 0 || r.Calls != 0 {
		t.Errorf("%+v", r)
	}
}
