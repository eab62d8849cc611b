package callids_test

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestErasureForgetsEndsThatWaitForAReader(t *testing.T) {
	inBubble(t, func(r *rig) {
		until := time.Now().Add(2 * time.Hour)
		left := []driver.KeptCall{
			{ID: "named", Session: "ann", Named: true, Run: 7, Until: until},
			{ID: "unnamed", Session: "ann", Until: until},
			{ID: "other", Session: "bob", Until: until},
		}
		r.Resume(pool.Kept{Worker: stoppedWorker{}, Calls: left, Grants: make([]*pool.Grant, len(left))})
		r.Settle(r.Context(), nil)
		if err := r.Erase([]string{"ann"}); err != nil {
			r.Fatal(err)
		}
		for id, want := range map[string]bool{"named": true, "unnamed": false, "other": true} {
			if found, _ := r.Has(r.Context(), id); found != want {
				r.Errorf("the table has %s: %v", id, found)
			}
		}
		r.leaving = true // The worker's refusal would now reach the caller as draining.
		r.Resume(pool.Kept{Worker: stoppedWorker{}, Calls: left[:1], Grants: make([]*pool.Grant, 1)})
		if _, err := r.call(driver.Request{Tool: driver.Result, CallID: "named"}); errdefs.ReasonOf(err) != errdefs.OutcomeUnknown {
			r.Errorf("the erased result: %v", err)
		}
	})
}
