package durability_test

import (
	"errors"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestAsyncCallsShareOneCheckpointWithinTheInterval(t *testing.T) {
	inBubble(t, checkpoint.Settings{Interval: 5 * time.Second}, func(r *rig) {
		for range 4 {
			r.mustCall()
			time.Sleep(time.Second)
		}
		if !r.record().Manifest.IsZero() {
			r.Error("a checkpoint was taken early")
		}
		time.Sleep(time.Second)
		if r.record().Manifest.IsZero() || r.Stats().Checkpoints != 1 {
			r.Errorf("after the interval: %+v", r.Stats())
		}
	})
}

func TestSyncCallIsAnsweredAfterItsCheckpoint(t *testing.T) {
	inBubble(t, checkpoint.Settings{Sync: true}, func(r *rig) {
		for want := uint64(1); want <= 3; want++ {
			r.mustCall()
			if got := r.Stats().Checkpoints; got != want {
				r.Errorf("%d checkpoints after %d answers", got, want)
			}
		}
	})
}

func TestFailedSyncCheckpointFailsItsCallAndWithdrawsThePromise(t *testing.T) {
	inBubble(t, checkpoint.Settings{Sync: true}, func(r *rig) {
		r.mustCall()
		last := r.record()
		r.store.isFull.Store(true)
		if _, err := r.call(); errdefs.ReasonOf(err) != errdefs.DiskFull || !errdefs.Of(err).Ran {
			r.Errorf("the caller gets %v", err)
		}
		if got := r.record(); got.Sync || !got.Failing || got.Manifest != last.Manifest {
			r.Errorf("the record is %+v", got)
		}
		if r.CheckRoom(r.Context(), "ml") == nil {
			r.Error("a reload isn't warned")
		}
		r.store.isFull.Store(false)
		r.mustCall()
		if got := r.record(); !got.Sync || got.Failing {
			r.Errorf("with room again, the record is %+v", got)
		}
	})
}

func TestNextWorkerIsToldHowManyCallsADeadOneHasLost(t *testing.T) {
	inBubble(t, checkpoint.Settings{}, func(r *rig) {
		r.mustCall()
		time.Sleep(10 * time.Second)
		r.mustCall()
		r.mustCall()
		r.launcher.Live()[0].Crash()
		time.Sleep(10 * time.Second)
		if got := r.mustCall(); got == nil || *got != (loss{Calls: 2, IsExact: true}) {
			r.Errorf("the loss is %+v", got)
		}
	})
}

func TestIdleSessionIsSealedAndThenSleepsWithoutALoss(t *testing.T) {
	inBubble(t, checkpoint.Settings{SleepAfter: time.Minute}, func(r *rig) {
		r.mustCall()
		time.Sleep(31 * time.Second)
		if !r.record().Asleep || !r.IsAwake("s") {
			r.Errorf("the dict isn't sealed in its worker: %+v", r.record())
		}
		time.Sleep(30 * time.Second)
		if r.record().Worker != "" || r.IsAwake("s") {
			r.Errorf("the session doesn't sleep: %+v", r.record())
		}
		if told := r.mustCall(); told != nil || r.record().Asleep || r.Stats().Wakes != 1 {
			r.Errorf("it wakes with the loss %+v and the record %+v", told, r.record())
		}
	})
}

func TestFailedSaveHookKeepsASessionAwakeUntilItsNextCall(t *testing.T) {
	inBubble(t, checkpoint.Settings{SleepAfter: time.Second}, func(r *rig) {
		r.session.failSaveHook(errors.New("no"))
		r.mustCall()
		time.Sleep(2 * time.Second)
		r.session.failSaveHook(nil)
		time.Sleep(time.Hour)
		if !r.IsAwake("s") {
			r.Error("the session sleeps")
		}
		r.mustCall()
		time.Sleep(2 * time.Second)
		if r.IsAwake("s") {
			r.Error("the session doesn't sleep after its next call")
		}
	})
}

func TestStopSavesCallsWhoseCheckpointIsNotDue(t *testing.T) {
	inBubble(t, checkpoint.Settings{Interval: time.Hour}, func(r *rig) {
		r.mustCall()
		r.SealAll(r.Context(), durability.WorkerEnds, func() {})
		if got := r.record(); got.Manifest.IsZero() || !got.Asleep {
			r.Errorf("the record is %+v", got)
		}
	})
}
