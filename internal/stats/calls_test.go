package stats_test

import (
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/stats"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestEachCallIsCountedOnce(t *testing.T) {
	t.Parallel()
	c := stats.NewCalls()
	for range 4 {
		c.Arrive(10)
	}
	c.Start(time.Millisecond)
	c.Retry()
	c.End(0, time.Millisecond, 3*time.Millisecond, nil)
	c.End(0, 0, time.Second, errdefs.New(errdefs.QueueTimeout, "no worker was free"))
	c.End(0, 0, 0, errdefs.New(errdefs.QueueFull, "too many wait"))
	s := c.Totals()
	if s.Received != 4 || s.Open != 1 || s.Calls != 1 || s.OK != 1 || s.Retried != 1 || s.BytesIn != 40 {
		t.Errorf("%+v", s)
	}
	if want := map[errdefs.Reason]uint64{errdefs.QueueTimeout: 1, errdefs.QueueFull: 1}; !maps.Equal(s.Errors, want) {
		t.Errorf("errors %v, want %v", s.Errors, want)
	}
	// The call that was refused at once isn't in the queue's times.
	if s.QueueTime.Count() != 2 || s.QueueTime.Max != time.Second || s.RunTime.Max != 2*time.Millisecond {
		t.Errorf("queue %+v, run %+v", s.QueueTime, s.RunTime)
	}
}

func TestWorkerRemembersItsNewestError(t *testing.T) {
	t.Parallel()
	var r stats.Runs
	if n, last := r.Errors(); n != 0 || last != "" {
		t.Errorf("%d errors, the last %q, before any", n, last)
	}
	r.Fail(errdefs.Deadline)
	r.Fail(errdefs.PythonException)
	if n, last := r.Errors(); n != 2 || last != errdefs.PythonException {
		t.Errorf("%d errors, the last %q", n, last)
	}
}

func TestOnlyKnownKeysAreCounted(t *testing.T) {
	t.Parallel()
	c := stats.NewCounters("age", "calls", "memory")
	for _, k := range []string{"age", "memory", "memory", "whim"} {
		if known := c.Add(k); known != (k != "whim") {
			t.Errorf("%s is counted: %t", k, known)
		}
	}
	if got, want := c.Counts(), map[string]uint64{"age": 1, "memory": 2}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestReasonThatAWorkerMadeUpCountsAsInternal(t *testing.T) {
	t.Parallel()
	f := stats.NewFailures()
	f.Add("made_up")
	f.Add(errdefs.ReasonOf(errors.New("plain")))
	if got := f.ByReason(); got[errdefs.Internal] != 2 || len(got) != 1 {
		t.Errorf("%v", got)
	}
}
