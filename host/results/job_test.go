package results_test

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/results"
)

func TestRunningJobsShareTheRoomForTheirChunks(t *testing.T) {
	t.Parallel()
	table := results.NewTable(8 << 20)
	defer table.Close()
	fill := func(id string, wantWhole bool) *results.Entry {
		e, _ := table.Add(results.Call{ID: id, Named: true, Stream: true, IsJob: true, TTL: time.Hour})
		for range 8 {
			_ = e.Put(t.Context(), driver.Message{Payload: make([]byte, 1<<20)})
		}
		if first, _ := e.Chunks(); (first == 0) != wantWhole {
			t.Errorf("job %s has dropped %d chunks", id, first)
		}
		return e
	}
	a := fill("a", true)
	fill("b", false)
	a.End(nil, nil)
	fill("c", true)
}
