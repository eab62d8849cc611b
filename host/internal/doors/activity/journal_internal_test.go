package activity

import (
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/logging"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func newJournal() *Journal { return &Journal{Redact: logging.NewPolicy().RedactField} }

func TestAFloodPushesOutNoWarning(t *testing.T) {
	t.Parallel()
	j := newJournal()
	log := j.Tee(hclog.NewNullLogger()).With("worker", "a-0123abcd-1")
	log.Warn("rare")
	var floods sync.WaitGroup
	for range 4 {
		floods.Go(func() {
			for range keptLines {
				log.Log(hclog.Debug, "printed")
			}
		})
	}
	floods.Wait()
	lines := j.recentLines()
	found := newest(lines, &snakepitv1.ActivityReadRequest{Search: "RARE"})
	if len(lines) != keptLines+1 || len(newest(lines, nil)) != maxEntries || len(found) != 1 {
		t.Errorf("%d lines, and the search finds %v", len(lines), found)
	}
}

func TestASearchCanAskForAFieldsWholeValue(t *testing.T) {
	t.Parallel()
	j := newJournal()
	log := j.Tee(hclog.NewNullLogger())
	log.Info("first", "job", "a", "tool", "t")
	log.Info("last", "tool", "t", "job", "a")
	log.Info("another", "job", "ab")
	if got := newest(j.recentLines(), &snakepitv1.ActivityReadRequest{Search: "job=a "}); len(got) != 2 || got[0].GetMessage() != "last" {
		t.Errorf("the search finds %v", got)
	}
	if got := newest(j.recentLines(), &snakepitv1.ActivityReadRequest{Search: "tool=t FIRST"}); len(got) != 1 {
		t.Errorf("a search for two words finds %v", got)
	}
}

func TestALineBelongsToItsWorkersPoolWhateverItsFieldsSay(t *testing.T) {
	t.Parallel()
	j := newJournal()
	log := j.Tee(hclog.NewNullLogger())
	log.Info("of the host")
	log.Named("worker").With("worker", "a-b-0123abcd-7").Warn("of a-b", "pool", "a", "api_key", "hunter2")
	if got := newest(j.recentLines(), &snakepitv1.ActivityReadRequest{Pools: []string{"a"}}); len(got) != 0 {
		t.Errorf("pool a reads %v", got)
	}
	got := newest(j.recentLines(), &snakepitv1.ActivityReadRequest{Pools: []string{"a-b"}})
	if len(got) != 1 || got[0].GetDetail() != "pool=a api_key=<redacted>" {
		t.Errorf("pool a-b reads %v", got)
	}
}

func TestQuantilesAreThoseOfAllNodesCallsTogether(t *testing.T) {
	t.Parallel()
	ofNode := func(calls, us uint64) *snakepitv1.ActivityTool {
		buckets := []*snakepitv1.HistogramBucket{{FromUs: us, BelowUs: us, Count: calls}}
		return &snakepitv1.ActivityTool{Tool: "add", Ok: calls, RunTime: &snakepitv1.Histogram{SumUs: calls * us, MaxUs: us, Buckets: buckets}}
	}
	got := figuresOf([]*snakepitv1.ActivityTool{ofNode(10, 4e6), ofNode(50, 1e6), ofNode(40, 1e6)})
	if len(got) != 1 || got[0].Calls != 100 || got[0].P50 != 1 || got[0].P99 != 4 || got[0].Time != 130 {
		t.Errorf("got %+v", got)
	}
}
