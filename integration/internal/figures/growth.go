package main

import (
	"errors"
	"fmt"
	"strings"
)

// bound is a limit on a figure, which is either a count of failures, or the ratio between a large and a small load in the
// same run. The limits come from the design, not from earlier measurements: if the work grew with the load, the ratio
// would be between five and a thousand.
type bound struct {
	name    string
	limit   float64
	isLower bool
}

func timeAtMostDoubles(name string) bound { return bound{name: name, limit: 2} }

func rateAtMostHalves(name string) bound { return bound{name: name, limit: 0.5, isLower: true} }

func memoryGrowsByAtMostAQuarter(name string) bound { return bound{name: name, limit: 1.25} }

func never(name string) bound { return bound{name: name} }

func callBounds() (all []bound) {
	for _, kind := range []string{"embedded", "client", "state", "memory"} {
		all = append(all, timeAtMostDoubles("growth-"+kind+"-callers"), timeAtMostDoubles("growth-"+kind+"-sessions"))
	}
	return append(all, timeAtMostDoubles("growth-ids-callers"))
}

func backlogBounds() (all []bound) {
	for _, at := range []string{"@SQLite", "@PostgreSQL"} {
		for _, request := range []string{"submit", "find", "page", "summary", "start"} {
			all = append(all, timeAtMostDoubles("backlog-"+request+at))
		}
		all = append(all, memoryGrowsByAtMostAQuarter("backlog-memory"+at), rateAtMostHalves("backlog-rate"+at))
		all = append(all, bound{name: "backlog-filter" + at, limit: 100}) // in look-ups
	}
	return all
}

func (b bound) allows(value float64) bool {
	if b.isLower {
		return value >= b.limit
	}
	return value <= b.limit
}

func (b bound) String() string {
	if b.isLower {
		return fmt.Sprint("at least ", b.limit)
	}
	return fmt.Sprint("at most ", b.limit)
}

// judge compares the measured figures with their bounds, and returns a text with one line for each bound. It returns the
// error broken if a figure is beyond its bound, or if none of the bounded figures was measured.
func judge(bounds []bound, measured measurements) (text string, broken error) {
	var lines, beyond []string
	judged := 0
	for _, b := range bounds {
		value, isMeasured := measured[b.name]
		if !isMeasured {
			lines = append(lines, fmt.Sprintf("%s: left out\n", b.name))
			continue
		}
		judged++
		verdict := "ok"
		if !b.allows(value) {
			verdict, beyond = "BEYOND ITS BOUND", append(beyond, b.name)
		}
		lines = append(lines, fmt.Sprintf("%s: %.3g, and may be %s: %s\n", b.name, value, b, verdict))
	}
	switch {
	case len(beyond) > 0:
		broken = fmt.Errorf("beyond the bound on growth: %s", strings.Join(beyond, ", "))
	case judged == 0 && len(bounds) > 0:
		broken = errors.New("no figure with a bound on growth was measured")
	}
	return strings.Join(lines, ""), broken
}
