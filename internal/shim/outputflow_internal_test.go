//go:build linux

package shim

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAWorkerWaitsForAHostThatLogsAndNotForOneThatIsStuck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var f outputFlow
		f.reset(100)
		slow := time.AfterFunc(outputPatience/2, func() { f.confirm(50) })
		defer slow.Stop()
		if !f.reserve(100) || !f.reserve(50) {
			t.Error("output was dropped, although the host logs")
		}
		began := time.Now()
		for range 10 {
			if f.reserve(1) {
				t.Error("more is on its way than the window allows")
			}
			f.drop(1)
		}
		if waited := time.Since(began); waited != outputPatience {
			t.Errorf("a worker waited %s for a stuck host, want %s once", waited, outputPatience)
		}
		f.confirm(100)
		if !f.reserve(1) {
			t.Error("output is dropped, although the host goes on")
		}
		if n := f.takeDropped(); n != 10 {
			t.Errorf("%d bytes were dropped, want 10", n)
		}
	})
}

func TestAWorkerStopsWaitingForAHostThatHasGone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var f outputFlow
		f.reset(1)
		f.reserve(1)
		time.AfterFunc(time.Millisecond, func() { f.reset(0) })
		if began := time.Now(); !f.reserve(1) || time.Since(began) != time.Millisecond {
			t.Errorf("it waited %s", time.Since(began))
		}
	})
}
