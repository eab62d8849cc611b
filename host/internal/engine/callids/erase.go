package callids

import (
	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// Erase drops the ends of some sessions' calls, and keeps workers and other nodes from bringing them back. The ids of named calls stay
// used. Its errors are those of the file system.
func (t *Table) Erase(sessions []string) error {
	for _, e := range t.results.EndedOf(sessions) {
		if e.Named && !t.kept.HasOwn(replicated.ClaimKeyOf(e.ID)) {
			t.keepIDUsed(e.Call)
		}
	}
	err := t.kept.Erase(sessions, t.cfg.ResultTTL)
	for _, e := range t.results.EndedOf(sessions) { // addEnded sees to the entries that come later.
		t.Note(e.ID) // Otherwise the horizon would prove that the call has never run.
		e.Forget()
	}
	return err
}

// keepIDUsed keeps only the fact that a named call has run.
func (t *Table) keepIDUsed(call results.Call) {
	fact := describe(call)
	fact.Dropped = true
	t.kept.Add(replicated.ClaimKeyOf(call.ID), fact, call.TTL)
}

// isErased is false for a call without a name. Its worker keeps it for another time than result_ttl, so its expiry proves nothing.
func (t *Table) isErased(left leftCall) bool {
	return left.Named && t.kept.IsErased(describe(left.Call), left.until)
}
