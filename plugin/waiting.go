package plugin

import (
	"github.com/snakepit-go/snakepit/internal/driver"
)

// markAfter gives lane.Config.MarkAfter: how many calls must be open before a further call may have
// to wait in the worker.
func markAfter(d driver.Description) int {
	switch {
	case d.BatchSlots > 0:
		return 1
	case d.Slots > 1:
		return d.Slots
	}
	return 0
}

// Recall takes back the calls that wait in the worker. The pool calls it before it evicts the worker.
func (w *worker) Recall() { w.lane.Recall() }

// RunsWantedCall tells the pool whether a kill would cost a caller its running batch.
func (w *worker) RunsWantedCall() bool { return w.lane.RunsWantedCall() }

// IsWaiting tells the pool that the tool's own timeout hasn't begun.
func (r *running) IsWaiting() bool { return r.call.IsWaiting() }
