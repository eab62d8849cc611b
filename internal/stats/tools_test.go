package stats_test

import (
	"strconv"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit/internal/stats"
)

func TestToolsBeyondTheLimitAreCountedTogether(t *testing.T) {
	t.Parallel()
	var tools stats.Tools
	var callers sync.WaitGroup
	for i := range stats.MaxTools + 50 {
		callers.Go(func() { tools.End(strconv.Itoa(i), 1, 2, nil) })
	}
	callers.Wait()
	if all := tools.Totals(); len(all) != stats.MaxTools+1 || all[stats.OtherTools].OK != 50 {
		t.Error(len(all), all[stats.OtherTools])
	}
}
