package activity

import (
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/logging"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func newJournal() *Journal { return &Journal{Redact: logging.NewPolicy().RedactField} }

func TestAFloodPushesOutNeitherOtherErrorsNorWarnings(t *testing.T) {
	t.Parallel()
	j := newJournal()
	log := j.Tee(hclog.NewNullLogger()).With("worker", "a-0123abcd-1")
	log.Warn("rare")
	j.AddFailure(errdefs.Where{}, errdefs.New(errdefs.Internal, "rare"))
	var floods sync.WaitGroup
	for range 4 {
		floods.Go(func() {
			for range keptLines {
				log.Log(hclog.Debug, "printed")
				j.AddFailure(errdefs.Where{}, errdefs.New(errdefs.Deadline, "often"))
				newest(j.recentErrors(), nil)
			}
		})
	}
	floods.Wait()
	if got := j.recentErrors(); len(got) != 2 || got[1].count != 4*keptLines {
		t.Errorf("the errors: %v", newest(got, nil))
	}
	lines := j.recentLines()
	found := newest(lines, &snakepitv1.ActivityReadRequest{Search: "RARE"})
	if len(lines) != keptLines+1 || len(newest(lines, nil)) != maxEntries || len(found) != 1 {
		t.Errorf("%d lines, and the search finds %v", len(lines), found)
	}
}

func TestTheSameErrorFromTwoPlacesKeepsBothTracebacks(t *testing.T) {
	t.Parallel()
	j := newJournal()
	for _, place := range []string{"line 3", "line 9", "line 3"} {
		j.AddFailure(errdefs.Where{}, &errdefs.Error{Message: "KeyError: 'a'", Exception: &errdefs.Exception{Traceback: place}})
	}
	for _, hint := range []string{"3 calls wait", "4 calls wait"} {
		j.AddFailure(errdefs.Where{}, &errdefs.Error{Message: "full", Hint: hint})
	}
	got := j.recentErrors()
	if len(got) != 3 || got[0].detail != "line 9" || got[1].detail != "line 3" || got[1].count != 2 || got[2].count != 2 {
		t.Errorf("the errors: %v", newest(got, nil))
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
}

func TestErrorsAreBoundedAndHideSecrets(t *testing.T) {
	t.Parallel()
	j, long := newJournal(), strings.Repeat("€", 1000)
	for i := range keptErrors + 1 {
		j.AddFailure(errdefs.Where{Session: long}, &errdefs.Error{Message: "password=hunter2 " + long + strings.Repeat("x", i)})
	}
	all := j.recentErrors()
	e := all[0]
	if len(all) != keptErrors || len(e.message+e.Session) > maxMessage+maxName+10 || !utf8.ValidString(e.message) || strings.Contains(e.message, "hunter2") {
		t.Errorf("%d errors, the first: %+v", len(all), e)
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
