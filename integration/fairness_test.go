//go:build integration && linux

package integration_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	lightCallers = 9
	outstanding  = 64
	toolTime     = 10 * time.Millisecond
)

var workFor = map[string]any{"seconds": toolTime.Seconds()}

// light makes calls in a closed loop from nine sessions for a while, and counts their answers.
func light(t *testing.T, sp snakepit.Caller, d time.Duration, answers *atomic.Int64) {
	t.Helper()
	end := time.Now().Add(d)
	var group sync.WaitGroup
	for i := range lightCallers {
		group.Go(func() {
			for time.Now().Before(end) {
				if err := sp.Call(t.Context(), "work", workFor, nil, snakepit.Session(fmt.Sprintf("light-%d", i))); err != nil {
					t.Error(err)
					return
				}
				answers.Add(1)
			}
		})
	}
	group.Wait()
}

// flood keeps 64 calls of one session outstanding until stop is called, and counts their answers.
func flood(t *testing.T, sp snakepit.Caller, answers *atomic.Int64) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	for range outstanding {
		group.Go(func() {
			for ctx.Err() == nil {
				if sp.Call(ctx, "work", workFor, nil, snakepit.Session("hog"), snakepit.Concurrent()) == nil {
					answers.Add(1)
				}
			}
		})
	}
	return func() { cancel(); group.Wait() }
}

func TestAFloodOfOneSessionGetsOnlyItsShare(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	sp := pooled(t, "Single", 2, "queue_timeout=30s")
	var served, flooded atomic.Int64
	stop := flood(t, sp, &flooded)
	light(t, sp, 3*time.Second, &served)
	stop()
	// Its fair share is one answer to their nine. In order of arrival it would get seven to each of theirs.
	if got := flooded.Load(); got == 0 || got > served.Load() {
		t.Errorf("the flood got %d answers, and the nine others together %d", got, served.Load())
	}
}

// overload makes calls at a steady rate, whatever becomes of them.
func overload(t *testing.T, sp snakepit.Caller, each, d time.Duration, accepted, rejected *atomic.Uint64) {
	t.Helper()
	var group sync.WaitGroup
	defer group.Wait()
	tick := time.NewTicker(each)
	defer tick.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); <-tick.C {
		group.Go(func() {
			err := sp.Call(t.Context(), "work", workFor, nil)
			switch {
			case err == nil:
				accepted.Add(1)
			case errdefs.ReasonOf(err) == errdefs.QueueFull:
				rejected.Add(1)
			default:
				t.Error(err)
			}
		})
	}
}

func TestOverloadIsRefusedAtOnceAndSparesWhatWasAccepted(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	sp, err := embed.Start(t.Context(), embed.Config{
		Adapter: p.adapter(t, "slots.py") + ":Single", Workers: 2, DataDir: p.dir + "/data", Serve: true,
		Set: []string{"python=" + program.Python(t), "queue_size=2"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := sp.Close(); err != nil {
			t.Error(err)
		}
	}()
	remote, err := client.Dial(t.Context(), sp.Socket())
	if err != nil {
		t.Fatal(err)
	}
	defer remote.Close()
	var accepted, rejected atomic.Uint64
	overload(t, remote, toolTime/8, 3*time.Second, &accepted, &rejected)
	wantRefusalsWhileFull(t, sp)
	s := atRest(t, sp)
	if rejected.Load() == 0 || accepted.Load() == 0 {
		t.Errorf("in overload %d were refused, and %d accepted", rejected.Load(), accepted.Load())
	}
	if got := s.Errors[errdefs.QueueFull]; got < rejected.Load() {
		t.Errorf("%d rejections are counted, of %d", got, rejected.Load())
	}
}

// wantRefusalsWhileFull takes all slots and fills the queue with calls of a minute. A refusal waits for none of them.
func wantRefusalsWhileFull(t *testing.T, sp *embed.Host) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	for range 4 { // two run, two wait; a slot is free a moment after its last call was answered
		group.Go(func() {
			for err := error(nil); ctx.Err() == nil && (err == nil || errdefs.ReasonOf(err) == errdefs.QueueFull); {
				err = sp.Call(ctx, "work", map[string]any{"seconds": 60}, nil)
			}
		})
	}
	eventually(t, "two calls run and two wait", func() bool { return sp.Status().Pools[0].Queued == 2 })
	for range 2000 {
		err := sp.Call(ctx, "counted", nil, nil)
		if errdefs.ReasonOf(err) != errdefs.QueueFull {
			t.Errorf("a call that's too many gives %v", err)
			break
		}
	}
	cancel()
	group.Wait()
}
