package pool

import (
	"slices"
	"testing"
)

func TestStatesOnlyGoForward(t *testing.T) {
	t.Parallel()
	states := []WorkerState{WorkerStarting, WorkerSpare, WorkerReady, WorkerDraining, WorkerStopping, WorkerDead}
	legal := map[WorkerState][]WorkerState{
		WorkerStarting: {WorkerSpare, WorkerReady, WorkerDead},
		WorkerSpare:    {WorkerReady, WorkerStopping, WorkerDead},
		WorkerReady:    {WorkerDraining, WorkerStopping, WorkerDead},
		WorkerDraining: {WorkerStopping, WorkerDead},
		WorkerStopping: {WorkerDead},
	}
	for _, from := range states {
		for _, to := range states {
			m := &Member{state: from}
			want := slices.Contains(legal[from], to)
			if got := m.transition(to); got != want {
				t.Errorf("%s to %s is allowed: %t, want %t", from, to, got, want)
			}
			if !want && m.state != from {
				t.Errorf("an illegal step left %s for %s", from, m.state)
			}
		}
	}
}
