package top

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
)

func TestBarsReachFromZeroToTheHighest(t *testing.T) {
	t.Parallel()
	if got := bars([]float64{0, 0.1, 8, 12, 16}, 2, false); !slices.Equal(got, []string{"   ▄█", " ▁███"}) {
		t.Errorf("%q", got)
	}
}

func TestAllChartsFitASmallTerminal(t *testing.T) {
	t.Parallel()
	v := newView(false, false)
	v.press('c')
	for i := range 400 {
		v.add(sample{at: time.Unix(int64(i), 0), status: backend.Status{Pools: []backend.PoolStatus{{Queued: 400 - i}}}})
	}
	if text := strings.Join(v.screen(80, 24), "\n"); !strings.Contains(text, "queued    now 1, at most 80") || strings.Contains(text, "more") {
		t.Error(text)
	}
}
