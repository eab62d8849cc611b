package calllog

import (
	"cmp"
	"slices"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The values of DroppedCalls.Cause.
const (
	causeFull    = "full"
	causeDamaged = "damaged"
)

// maxDropKinds is how many kinds of dropped records are counted by name.
const maxDropKinds = 64

type drop = snakepitv1.DroppedCalls

func dropsOf(records []*record) (all []*drop) {
	for _, r := range records {
		all = append(all, &drop{Cause: causeFull, Pool: r.GetPool(), Tool: r.GetTool(), Reason: r.GetReason(), Count: 1, FirstAt: r.GetAt(), LastAt: r.GetAt()})
	}
	return all
}

// sumDrops returns one new count for each kind, the largest first. The rarest kinds share a count without names.
func sumDrops(lists ...[]*drop) []*drop {
	sums := sumByKind(slices.Concat(lists...))
	if len(sums) <= maxDropKinds {
		return sums
	}
	for _, d := range sums[maxDropKinds:] {
		d.Pool, d.Tool, d.Reason = "", "", ""
	}
	return sumByKind(sums)
}

func sumByKind(all []*drop) (sums []*drop) {
	byKind := map[[4]string]*drop{}
	for _, d := range all {
		kind := [4]string{d.GetCause(), d.GetPool(), d.GetTool(), d.GetReason()}
		sum := byKind[kind]
		if sum == nil {
			sum = &drop{Cause: d.GetCause(), Pool: d.GetPool(), Tool: d.GetTool(), Reason: d.GetReason(), FirstAt: d.GetFirstAt(), LastAt: d.GetLastAt()}
			byKind[kind] = sum
			sums = append(sums, sum)
		}
		sum.Count += d.GetCount()
		if d.GetFirstAt().AsTime().Before(sum.GetFirstAt().AsTime()) {
			sum.FirstAt = d.GetFirstAt()
		}
		if d.GetLastAt().AsTime().After(sum.GetLastAt().AsTime()) {
			sum.LastAt = d.GetLastAt()
		}
	}
	slices.SortStableFunc(sums, func(a, b *drop) int { return cmp.Compare(b.GetCount(), a.GetCount()) })
	return sums
}
