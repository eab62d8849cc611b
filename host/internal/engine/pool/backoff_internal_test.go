package pool

import (
	"testing"
	"time"
)

func TestBackoffDoublesIsBoundedAndDecays(t *testing.T) {
	t.Parallel()
	var b backoff
	if b.Delay() != 0 {
		t.Error("a seat that never failed waits")
	}
	within := func(want time.Duration) {
		t.Helper()
		for range 100 {
			if d := b.Delay(); d < want/2 || d > want {
				t.Fatalf("after %d failures: %s, want %s to %s", b.failures, d, want/2, want)
			}
		}
	}
	for _, want := range []time.Duration{10 * time.Millisecond, 20 * time.Millisecond, 40 * time.Millisecond} {
		b.Died(0)
		within(want)
	}
	b.FailedToStart()
	within(1280 * time.Millisecond)
	for range 1000 {
		b.FailedToStart()
	}
	within(10 * time.Second)
	b.Died(100 * time.Hour)
	within(10 * time.Millisecond)
}
