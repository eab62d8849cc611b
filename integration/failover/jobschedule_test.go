//go:build integration && linux

package failover_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit"
)

// The schedule that errands.py declares if it finds its file of ticks.
const (
	tickID    = "schedule:errands:tick"
	tickEvery = 2 * time.Second
)

func (s jobSite) ticksFile() string { return s.book + ".ticks" }

// declareSchedule is called before the hosts start.
func (s jobSite) declareSchedule() {
	if err := os.WriteFile(s.ticksFile(), nil, 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (l *errands) nextTick() (due time.Time) {
	l.site.eventually("the declared schedule", func() bool {
		job, err := snakepit.FindJob(l.site.t.Context(), l.clients[0], tickID)
		if err == nil {
			due = job.Due
		}
		return !due.IsZero()
	})
	return due
}

// judgeSchedule checks that the schedule has kept its times since firstDue, still runs, and has run at most once for each.
func (s jobSite) judgeSchedule(load *errands, firstDue time.Time) {
	if off := load.nextTick().Sub(firstDue) % tickEvery; off != 0 {
		s.t.Errorf("the schedule's times have moved by %s", off)
	}
	var starts []time.Time
	now := time.Now()
	s.eventually("a further run of the schedule", func() bool {
		starts = s.readTicks()
		return len(starts) > 0 && starts[len(starts)-1].After(now)
	})
	for i := 2; i < len(starts); i++ { // A run may be late, but the next one is due only after it.
		if starts[i].Sub(starts[i-2]) < tickEvery {
			s.t.Errorf("the schedule has run three times from %s to %s", clock(starts[i-2]), clock(starts[i]))
		}
	}
	s.t.Logf("the declared schedule has run %d times in %s", len(starts), starts[len(starts)-1].Sub(starts[0]).Round(time.Second))
}

func (s jobSite) readTicks() (starts []time.Time) {
	text, err := os.ReadFile(s.ticksFile())
	if err != nil {
		s.t.Fatal(err)
	}
	seen := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		var call string
		var at int64
		if _, err := fmt.Sscanln(line, &call, &at); err != nil || seen[call] {
			s.t.Fatalf("a run of the schedule is there twice, or cut: %q, %v", line, err)
		}
		seen[call], starts = true, append(starts, time.Unix(0, at))
	}
	slices.SortFunc(starts, time.Time.Compare)
	return starts
}
