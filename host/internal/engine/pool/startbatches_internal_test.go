package pool

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestNextBatchBeginsADelayAfterTheLastStartOfTheOneBefore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, begun := newStartBatches(), time.Now()
		size := func() (int, time.Duration) { return 2, 3 * time.Second }
		starts := make(chan time.Duration, 5)
		for i := range 5 {
			go func() {
				if err := b.Enter(t.Context(), size); err != nil {
					t.Error(err)
				}
				starts <- time.Since(begun)
				time.Sleep(time.Duration(1+i%2) * time.Second)
				b.Leave()
			}()
			synctest.Wait() // they come in this order
		}
		for i, want := range []time.Duration{0, 0, 5 * time.Second, 5 * time.Second, 10 * time.Second} {
			if got := <-starts; got != want {
				t.Errorf("start %d came after %s, want %s", i, got, want)
			}
		}
		time.Sleep(time.Minute)
	})
}

func TestStartThatIsGivenUpLeavesItsBatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newStartBatches()
		size := func() (int, time.Duration) { return 1, 0 }
		if err := b.Enter(t.Context(), size); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Enter(ctx, size); err == nil {
			t.Fatal("two workers start in a batch of one")
		}
		b.Leave()
		if err := b.Enter(t.Context(), size); err != nil {
			t.Error(err)
		}
		b.Leave()
	})
}
