package activity

import (
	"cmp"
	"slices"

	"github.com/snakepit-go/snakepit/internal/stats"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// figures are the ended calls of one tool on all nodes. The times are in seconds.
type figures struct {
	Pool   string            `json:"pool"`
	Tool   string            `json:"tool"`
	Calls  uint64            `json:"calls"`
	Errors map[string]uint64 `json:"errors"`
	P50    float64           `json:"p50"`
	P99    float64           `json:"p99"`
	Time   float64           `json:"time"` // of all calls together
}

// figuresOf sums up what the nodes have counted. The tool with the most calls is first.
func figuresOf(counted []*snakepitv1.ActivityTool) []figures {
	byTool := map[[2]string][]*snakepitv1.ActivityTool{}
	for _, t := range counted {
		key := [2]string{t.GetPool(), t.GetTool()}
		byTool[key] = append(byTool[key], t)
	}
	all := []figures{}
	for _, ofNodes := range byTool {
		all = append(all, sum(ofNodes))
	}
	slices.SortFunc(all, func(a, b figures) int {
		return cmp.Or(cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.Tool, b.Tool), cmp.Compare(a.Pool, b.Pool))
	})
	return all
}

func sum(ofNodes []*snakepitv1.ActivityTool) figures {
	f := figures{Pool: ofNodes[0].GetPool(), Tool: ofNodes[0].GetTool(), Errors: map[string]uint64{}}
	var run stats.Histogram
	for _, t := range ofNodes {
		f.Calls += t.GetOk()
		for reason, n := range t.GetErrors() {
			f.Calls += n
			f.Errors[reason] += n
		}
		addTimes(&run, t.GetRunTime())
	}
	f.P50, f.P99, f.Time = run.Quantile(0.5).Seconds(), run.Quantile(0.99).Seconds(), run.Sum.Seconds()
	return f
}

func addTimes(to *stats.Histogram, more *snakepitv1.Histogram) {
	to.Sum += errdefs.Duration(more.GetSumUs())
	to.Max = max(to.Max, errdefs.Duration(more.GetMaxUs()))
	for _, b := range more.GetBuckets() {
		empty := stats.Bucket{From: errdefs.Duration(b.GetFromUs()), Below: errdefs.Duration(b.GetBelowUs())}
		i, found := slices.BinarySearchFunc(to.Buckets, empty, func(a, b stats.Bucket) int { return cmp.Compare(a.From, b.From) })
		if !found {
			to.Buckets = slices.Insert(to.Buckets, i, empty)
		}
		to.Buckets[i].Count += b.GetCount()
	}
}
