package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxOrigins is how many origins are remembered. An origin is one run of one node. When maxOrigins
	// other origins have written since an origin's last entry, its run has ended.
	maxOrigins = 64
	// maxOutcomes is how many outcomes are remembered of one origin. An origin has at most
	// one entry under way, so it asks for fewer outcomes than that.
	maxOutcomes = 4 * MaxCommands
)

// origins remembers the outcomes of commands whose origin may not know them yet. So each
// command is run once, however often it's proposed.
type origins map[string]*origin

type origin struct {
	index    uint64 // of its last entry
	highest  uint64 // the highest number among its commands
	outcomes []numberedOutcome
}

type numberedOutcome struct {
	number uint64
	Outcome
}

// enter finds or adds the origin of the entry at an index. It forgets the outcomes that the
// origin knows by now, which belong to the commands with a number below answered.
func (o origins) enter(name string, answered, index uint64) *origin {
	from := o[name]
	if from == nil {
		o.makeRoom()
		from = &origin{}
		o[name] = from
	}
	from.index = index
	known := 0
	for known < len(from.outcomes) && from.outcomes[known].number < answered {
		known++
	}
	from.outcomes = slices.Delete(from.outcomes, 0, known)
	return from
}

// makeRoom forgets the origin that has been silent for longest.
func (o origins) makeRoom() {
	if len(o) < maxOrigins {
		return
	}
	delete(o, o.byIndex()[0])
}

// byIndex lists the names; the origin that has been silent for longest comes first.
func (o origins) byIndex() []string {
	return slices.SortedFunc(maps.Keys(o), func(a, b string) int {
		return cmp.Or(cmp.Compare(o[a].index, o[b].index), strings.Compare(a, b))
	})
}

// outcome finds the outcome of a command that was run before. A command whose outcome is
// forgotten isn't run again either.
func (o *origin) outcome(number uint64) (known Outcome, ok bool) {
	if number > o.highest {
		return Outcome{}, false
	}
	for _, n := range o.outcomes {
		if n.number == number {
			return n.Outcome, true
		}
	}
	return refused(errdefs.New(errdefs.OutcomeUnknown, "command %d came again long after it was answered", number)), true
}

func (o *origin) remember(number uint64, out Outcome) {
	o.highest = number
	if len(o.outcomes) >= maxOutcomes {
		o.outcomes = slices.Delete(o.outcomes, 0, 1)
	}
	o.outcomes = append(o.outcomes, numberedOutcome{number, out})
}

func (o origins) clone() origins {
	c := make(origins, len(o))
	for name, from := range o {
		c[name] = &origin{from.index, from.highest, slices.Clone(from.outcomes)}
	}
	return c
}
