package pool

import (
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

func TestStatesOnlyGoForward(t *testing.T) {
	t.Parallel()
	states := []poolstatus.WorkerState{poolstatus.WorkerStarting, poolstatus.WorkerSpare, poolstatus.WorkerReady, poolstatus.WorkerDraining, poolstatus.WorkerStopping, poolstatus.WorkerDead}
	legal := map[poolstatus.WorkerState][]poolstatus.WorkerState{
		poolstatus.WorkerStarting: {poolstatus.WorkerSpare, poolstatus.WorkerReady, poolstatus.WorkerDead},
		poolstatus.WorkerSpare:    {poolstatus.WorkerReady, poolstatus.WorkerStopping, poolstatus.WorkerDead},
		poolstatus.WorkerReady:    {poolstatus.WorkerDraining, poolstatus.WorkerStopping, poolstatus.WorkerDead},
		poolstatus.WorkerDraining: {poolstatus.WorkerStopping, poolstatus.WorkerDead},
		poolstatus.WorkerStopping: {poolstatus.WorkerDead},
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
