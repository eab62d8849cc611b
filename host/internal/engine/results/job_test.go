package results_test

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// fillJob starts a job that gives so many chunks of 1 MiB, and reports whether the job has kept them all.
func fillJob(t *testing.T, table *results.Table, id string, chunks int) (isWhole bool) {
	t.Helper()
	e, _ := table.Add(results.Call{ID: id, Named: true, Stream: true, IsJob: true, TTL: time.Hour})
	for range chunks {
		put(t, e, driver.Message{Payload: make([]byte, 1<<20)})
	}
	first, _ := e.Chunks()
	return first == 0
}

func TestRunningJobsShareTheRoomForTheirChunks(t *testing.T) {
	t.Parallel()
	table := results.NewTable(9 << 20)
	defer table.Close()
	if !fillJob(t, table, "a", 8) || fillJob(t, table, "b", 8) {
		t.Error("only the first job fits")
	}
	table.Find("a").End(nil, nil)
	if !fillJob(t, table, "c", 8) {
		t.Error("a job that has ended keeps its room")
	}
}

func TestAJobThatDropsAChunkGivesItsRoomBack(t *testing.T) {
	t.Parallel()
	table := results.NewTable(9 << 20)
	defer table.Close()
	if fillJob(t, table, "shop/long", 20) || !fillJob(t, table, "shop/next", 8) {
		t.Error("only the second job fits")
	}
	if _, chunks := table.Find("shop/long").Chunks(); len(chunks) != 1 {
		t.Errorf("the long job holds %d chunks", len(chunks))
	}
}
