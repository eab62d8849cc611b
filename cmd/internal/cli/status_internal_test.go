package cli

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
)

func TestStatusSaysHowManyWorkersAreReadyWhileSomeAreNot(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		state string
		pools []backend.PoolStatus
		want  string
	}{
		{"starting", []backend.PoolStatus{{Ready: 3, Size: 6}, {Size: 2}}, "starting (3 of 8 workers ready)"},
		{"ready", []backend.PoolStatus{{Ready: 3, Size: 6}, {Ready: 2, Size: 2}}, "ready (5 of 8 workers ready)"},
		{"ready", []backend.PoolStatus{{Ready: 7, Size: 6}, {Ready: 1, Size: 2}}, "ready (7 of 8 workers ready)"},
		{"ready", []backend.PoolStatus{{Ready: 6, Size: 6}}, "ready"},
		{"ready", []backend.PoolStatus{{}}, "ready"},
		{"draining", []backend.PoolStatus{{Ready: 1, Size: 6}}, "draining"},
	} {
		h := &fakeHost{status: backend.Status{State: c.state, Pools: c.pools}}
		if o := runOn(t, h, "status"); !strings.Contains(o.stdout, "\nstate     "+c.want+"\n") {
			t.Errorf("want %q in\n%s", c.want, o.stdout)
		}
		if o := runOn(t, h, "status", "-o", "json"); !strings.Contains(o.stdout, `"state": "`+c.state+`"`) {
			t.Errorf("JSON has another state:\n%s", o.stdout)
		}
	}
}
