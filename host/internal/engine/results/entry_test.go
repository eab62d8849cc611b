package results_test

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func newTable(t *testing.T) *results.Table {
	t.Helper()
	table := results.NewTable(1 << 20)
	t.Cleanup(table.Close)
	return table
}

func named(id string) results.Call { return results.Call{ID: id, Named: true, TTL: time.Minute} }

func put(t *testing.T, e *results.Entry, m driver.Message) {
	t.Helper()
	if err := e.Put(t.Context(), m); err != nil {
		t.Error(err)
	}
}

func TestOneOfManyCallersWithAnIDRunsAndAllGetItsResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		var runs atomic.Int64
		var callers sync.WaitGroup
		for range 20 {
			callers.Go(func() {
				e, added := table.Add(named("order"))
				r := e.Read(0, true)
				if added {
					runs.Add(1)
					e.End([]byte("paid"), nil)
				}
				m, err := r.Recv(t.Context())
				if err != nil || !m.Last || string(m.Payload) != "paid" {
					t.Errorf("got %+v, %v", m, err)
				}
				clear(m.Payload) // it's the caller's own
				<-r.Done()
			})
		}
		if callers.Wait(); runs.Load() != 1 {
			t.Errorf("it ran %d times", runs.Load())
		}
	})
}

func TestIDsThatDifferInAnyWayAreOtherCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		for _, id := range []string{"order", "Order", "order ", "shop/order", "order-1"} {
			if e, added := table.Add(named(id)); !added || table.Find(id) != e {
				t.Errorf("%q is taken for %q", id, e.ID)
			}
		}
	})
}

func TestRepeatedIDGetsTheFirstError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		e, _ := table.Add(named("order"))
		failure := errdefs.New(errdefs.PythonException, "declined")
		e.End(nil, failure)
		for range 2 {
			if m, err := e.Read(0, true).Recv(t.Context()); !errors.Is(err, failure) || m.Last {
				t.Errorf("got %+v, %v", m, err)
			}
		}
	})
}

func TestIDIsKeptWhileItsCallRunsAndForItsTTLAfterwards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		e, _ := table.Add(named("order"))
		time.Sleep(time.Hour)
		e.End(nil, nil)
		time.Sleep(e.TTL - 1)
		if synctest.Wait(); table.Find("order") != e {
			t.Error("it's forgotten early")
		}
		time.Sleep(time.Nanosecond)
		if synctest.Wait(); table.Find("order") != nil {
			t.Error("it's still known")
		}
	})
}

func TestForgottenEntryKeepsItsReadersAndLeavesItsSuccessorAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		old, _ := table.Add(named("order"))
		r := old.Read(0, true)
		old.Forget()
		next, added := table.Add(named("order"))
		old.End([]byte("old"), nil)
		old.Forget()
		if m, err := r.Recv(t.Context()); err != nil || string(m.Payload) != "old" || !added || table.Find("order") != next {
			t.Errorf("got %q, %v; added: %t", m.Payload, err, added)
		}
	})
}

func TestFirstCallerGetsAResultThatIsTooLargeToKeep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		e, _ := table.Add(named("large"))
		e.End(make([]byte, 2<<20), nil)
		if m, err := e.Read(0, true).Recv(t.Context()); err != nil || len(m.Payload) != 2<<20 {
			t.Errorf("got %d bytes, %v", len(m.Payload), err)
		}
		if _, err := e.Read(0, true).Recv(t.Context()); errdefs.ReasonOf(err) != errdefs.OutcomeUnknown || !errdefs.MayHaveRun(err) {
			t.Errorf("the second: %v", err)
		}
	})
}

func TestEachReaderOfALongStreamGetsEveryChunkOnceAndInOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		const chunks = 50
		e, _ := table.Add(named("stream"))
		var readers sync.WaitGroup
		defer readers.Wait()
		for pause := range time.Duration(3) {
			r := e.Read(0, true)
			readers.Go(func() {
				for i := range chunks + 1 {
					time.Sleep(pause * time.Second)
					if m, err := r.Recv(t.Context()); err != nil || m.Payload[0] != byte(i) || m.Last != (i == chunks) {
						t.Errorf("message %d of the reader that pauses for %d s: %v", i, pause, err)
						r.Cancel(context.Canceled)
						return
					}
				}
			})
		}
		for i := range chunks {
			put(t, e, driver.Message{Payload: append([]byte{byte(i)}, make([]byte, 64<<10)...)})
		}
		e.End([]byte{chunks}, nil)
	})
}

func TestWriterThatWaitsForAReaderEndsWithItsContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		e, _ := table.Add(named("stream"))
		put(t, e, driver.Message{Payload: make([]byte, 1<<20)})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := e.Put(ctx, driver.Message{Payload: []byte{1}}); errdefs.ReasonOf(err) != errdefs.Deadline || !errdefs.MayHaveRun(err) {
			t.Errorf("got %v", err)
		}
	})
}

func TestReaderGetsOnlyTheLatestProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		e, _ := table.Add(named("slow"))
		for i := range 3 {
			put(t, e, driver.Message{Progress: &driver.Progress{Message: strconv.Itoa(i)}})
		}
		e.End(nil, nil)
		r := e.Read(0, true)
		first, _ := r.Recv(t.Context())
		second, _ := r.Recv(t.Context())
		if first.Progress == nil || first.Progress.Message != "2" || !second.Last {
			t.Errorf("got %+v and %+v", first, second)
		}
	})
}

func TestKeptCallIsFetchedOnceForItsFirstReaderOrExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		var fetches atomic.Int64
		fetch := func(e *results.Entry) {
			fetches.Add(1)
			e.End([]byte("kept"), nil)
		}
		wanted, _ := table.Add(results.Call{ID: "wanted", TTL: time.Minute, Fetch: fetch})
		unwanted, _ := table.Add(results.Call{ID: "unwanted", TTL: time.Minute, Fetch: fetch})
		var readers sync.WaitGroup
		for range 5 {
			readers.Go(func() {
				if m, err := wanted.Read(0, false).Recv(t.Context()); err != nil || string(m.Payload) != "kept" {
					t.Errorf("got %q, %v", m.Payload, err)
				}
			})
		}
		readers.Wait()
		time.Sleep(time.Minute + 1)
		if fetches.Load() != 1 || !wanted.Claimed() || unwanted.Claimed() || table.Find("unwanted") != nil {
			t.Errorf("%d fetches; the unwanted call: %v", fetches.Load(), table.Find("unwanted"))
		}
	})
}

func TestReaderThatOnlyFetchesAResultNeverCancelsTheCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		e, _ := table.Add(results.Call{ID: "order", Cancel: func(error) { t.Error("the call is cancelled") }})
		r := e.Read(0, false)
		cause := errors.New("it has left")
		r.Cancel(cause)
		if _, err := r.Recv(t.Context()); !errors.Is(err, cause) {
			t.Errorf("got %v", err)
		}
	})
}

func TestReaderWithTheCallsDeadlineWaitsForTheCallsOwnError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t)
		e, _ := table.Add(named("slow"))
		failure := errdefs.New(errdefs.Deadline, "while it slept")
		time.AfterFunc(2*time.Second, func() { e.End(nil, failure) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		first, later := e.Read(0, true), e.Read(0, true)
		first.EndsWithCall = true
		if _, err := later.Recv(ctx); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, failure) {
			t.Errorf("a later caller: %v", err)
		}
		if _, err := first.Recv(ctx); !errors.Is(err, failure) {
			t.Errorf("the first caller: %v", err)
		}
	})
}

func TestNamedStreamGoesOnWhenNoReaderComesBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e, _ := results.NewTable(0).Add(results.Call{ID: "a", Named: true, Stream: true})
		began := time.Now()
		for range 5 {
			_ = e.Put(t.Context(), driver.Message{Payload: make([]byte, 1<<20)})
		}
		if first, _ := e.Chunks(); first != 4 || time.Since(began) != 30*time.Second {
			t.Errorf("%d chunks are dropped after %s", first, time.Since(began))
		}
	})
}
