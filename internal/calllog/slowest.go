package calllog

import (
	"slices"
	"time"
)

const (
	// MinSlow is the least time that makes a successful call worth [Log.Add].
	MinSlow = 10 * time.Millisecond
	// slowPerHour is how many successful calls of a tool are kept of each hour.
	slowPerHour = 10
)

type toolName struct{ pool, tool string }

// bar is the time that a tool's call must exceed to be among the slowest of an hour.
type bar struct {
	hour   int64
	micros uint64
}

func hourOf(t time.Time) int64 { return t.Unix() / int64(time.Hour/time.Second) }

// keepSlowest leaves out the successful calls that aren't among the slowest of their tool and hour. It also returns the
// bars of the given hour. The input isn't changed.
func keepSlowest(all []*record, hour int64) (kept []*record, bars map[toolName]bar) {
	type period struct {
		toolName

		hour int64
	}
	slow := map[period][]*record{}
	for _, r := range all {
		if hasFailed(r) {
			kept = append(kept, r)
			continue
		}
		p := period{toolName{r.GetPool(), r.GetTool()}, hourOf(r.GetAt().AsTime())}
		slow[p] = append(slow[p], r)
	}
	bars = map[toolName]bar{}
	for p, calls := range slow {
		slices.SortFunc(calls, slowestFirst)
		kept = append(kept, calls[:min(len(calls), slowPerHour)]...)
		if p.hour == hour && len(calls) >= slowPerHour {
			bars[p.toolName] = bar{hour, microsOf(calls[slowPerHour-1])}
		}
	}
	return kept, bars
}
