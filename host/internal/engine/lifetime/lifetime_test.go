package lifetime_test

import (
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
)

func TestEachPhaseAdmitsItsWorkAndNeverComesBack(t *testing.T) {
	t.Parallel()
	all := []lifetime.Admission{lifetime.WhileServing, lifetime.WhileDraining, lifetime.Always}
	for phase, want := range map[lifetime.Phase][]lifetime.Admission{
		lifetime.Serving: all, lifetime.Draining: all[1:], lifetime.Closed: all[2:], lifetime.Stopping: all[2:], lifetime.Stopped: all[2:],
	} {
		l := lifetime.New()
		for earlier := phase; earlier >= lifetime.Serving; earlier-- {
			l.Advance(earlier)
		}
		admitted := slices.DeleteFunc(slices.Clone(all), func(a lifetime.Admission) bool { return l.Enter(a) != nil })
		if l.Phase() != phase || !slices.Equal(admitted, want) || l.Inside() != int64(len(want)) {
			t.Errorf("phase %d: it's %d, admits %v, and counts %d", phase, l.Phase(), admitted, l.Inside())
		}
		if isClosed(l.Stopping()) != (phase >= lifetime.Stopping) || isClosed(l.Stopped()) != (phase == lifetime.Stopped) {
			t.Errorf("phase %d: stopping %t, stopped %t", phase, isClosed(l.Stopping()), isClosed(l.Stopped()))
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
