package host_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// doubtOf acts as if the worker had kept a result of session s from an earlier host, with changes in the dict stay.
func (m *memoryRig) doubtOf(stay uint64) callids.Doubt {
	w := m.launcher.Live()[0]
	return m.Doubt(pool.Kept{ID: w.Spec.Worker, Worker: w}, driver.KeptCall{Session: "s", Stay: stay})
}

func (m *memoryRig) stay() uint64 {
	row, _ := m.registry.Memories().Row("s")
	return row.Stay
}

// inBubbleWithDoubt runs a test on a sync session with a kept result that no checkpoint has confirmed yet.
func inBubbleWithDoubt(t *testing.T, test func(r *memoryRig, d callids.Doubt)) {
	t.Helper()
	inMemoryBubble(t, checkpoint.Settings{Sync: true}, func(r *memoryRig) {
		r.write("s")
		d := r.doubtOf(r.stay())
		time.Sleep(time.Second)
		if pool.IsDone(d.Settled()) {
			r.Fatalf("settled without a checkpoint: %v", d.Err())
		}
		test(r, d)
	})
}

func TestKeptResultOfAnAsyncSessionNeedsNoCheckpoint(t *testing.T) {
	inMemoryBubble(t, checkpoint.Settings{}, func(r *memoryRig) {
		r.write("s")
		if r.doubtOf(r.stay()) != nil {
			r.Error("the result must wait")
		}
	})
}

func TestKeptResultsOfOneDictAreConfirmedByItsNextCheckpoint(t *testing.T) {
	inBubbleWithDoubt(t, func(r *memoryRig, d callids.Doubt) {
		if r.doubtOf(0) != nil || r.doubtOf(r.stay()) != d {
			r.Error("a result without changes waits, or two results of a dict wait separately")
		}
		r.write("s")
		if err := d.Await(r.Context()); err != nil || d.Err() != nil {
			r.Errorf("Await: %v, Err: %v", err, d.Err())
		}
	})
}

func TestKeptResultFailsIfItsWorkerDiesBeforeACheckpoint(t *testing.T) {
	inBubbleWithDoubt(t, func(r *memoryRig, d callids.Doubt) {
		r.launcher.Live()[0].Crash()
		r.wantRan(r.wantReason(d.Await(r.Context()), errdefs.OutcomeUnknown), true)
		r.wantReason(d.Err(), errdefs.OutcomeUnknown)
	})
}

func TestKeptResultFailsIfItsSessionHasAnotherDict(t *testing.T) {
	inBubbleWithDoubt(t, func(r *memoryRig, _ callids.Doubt) {
		d := r.doubtOf(r.stay() + 1)
		synctest.Wait()
		r.wantReason(d.Err(), errdefs.OutcomeUnknown)
	})
}

func TestKeptResultFailsIfItsCheckpointLacksKeys(t *testing.T) {
	inBubbleWithDoubt(t, func(r *memoryRig, d callids.Doubt) {
		r.adapter.store.leftOut = []checkpoint.LeftOut{{Key: "lock", Reason: "can't be pickled"}}
		_, err := r.tell("say_to_memory", "s", ".")
		r.wantReason(err, errdefs.InvalidResult)
		r.wantReason(d.Await(r.Context()), errdefs.InvalidResult)
	})
}

func TestKeptResultOfAClosedSessionNeedsNoCheckpoint(t *testing.T) {
	inBubbleWithDoubt(t, func(r *memoryRig, d callids.Doubt) {
		if err := r.CloseSession(r.Context(), "s"); err != nil {
			r.Fatal(err)
		}
		if err := d.Await(r.Context()); err != nil {
			r.Error(err)
		}
	})
}

func TestReaderOfAKeptResultWaitsWhileItsDictCanBeSaved(t *testing.T) {
	inBubbleWithDoubt(t, func(r *memoryRig, d callids.Doubt) {
		ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
		defer cancel()
		r.wantRan(r.wantReason(d.Await(ctx), errdefs.Deadline), true)
	})
}

func TestReaderOfAKeptResultGivesUpWhileCheckpointsFail(t *testing.T) {
	inBubbleWithDoubt(t, func(r *memoryRig, d callids.Doubt) {
		r.fail(checkpoint.SaveTool, errdefs.New(errdefs.DiskFull, "no room"))
		_, err := r.tell("say_to_memory", "s", ".")
		r.wantReason(err, errdefs.DiskFull)
		took := timed(func() { r.wantReason(d.Await(r.Context()), errdefs.OutcomeUnknown) })
		if took < 5*time.Second || took > 6*time.Second {
			r.Errorf("gave up after %s", took)
		}
		r.fail(checkpoint.SaveTool, nil)
		r.write("s")
		if err := d.Await(r.Context()); err != nil {
			r.Errorf("a later reader gets %v", err)
		}
	})
}
