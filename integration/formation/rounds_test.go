//go:build integration && linux

package formation_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/timed"
)

func logTimes(t *testing.T, what string, times []time.Duration, stated time.Duration) {
	t.Helper()
	if len(times) == 0 {
		return
	}
	slices.Sort(times)
	t.Logf("%s, %d times: median %s, all %v", what, len(times), times[len(times)/2], times)
	timed.Within(t, what+", at worst", slices.Max(times), stated)
}

func TestColdStartsFromOneFileGiveOneCluster(t *testing.T) {
	slow.System(t)
	var times []time.Duration
	for round := range rounds(50) {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			r := newRig(t, 3)
			r.timing = "lan"
			lastStart := r.startAtRandom(rand.New(rand.NewPCG(1, uint64(round))))
			for _, m := range r.machines {
				m.says(readyLine)
			}
			times = append(times, time.Since(lastStart).Round(time.Millisecond))
			r.oneCluster(r.machines...)
		})
	}
	logTimes(t, "from the last start until all are ready", times, 10*time.Second)
}

// startAtRandom starts the machines within 2 s. Each machine's DNS has another machine up to 4 s after that one's start.
func (r *rig) startAtRandom(dice *rand.Rand) (lastStart time.Time) {
	const tick, startTicks, lateTicks = 100 * time.Millisecond, 20, 40
	steps := make([][]func(), startTicks+lateTicks)
	known := map[*machine][]*machine{}
	last := 0
	for _, m := range r.machines {
		start := dice.IntN(startTicks)
		steps[start] = append(steps[start], func() {
			m.start()
			lastStart = time.Now()
		})
		for _, asker := range r.machines {
			at := start + dice.IntN(lateTicks)
			last = max(last, at)
			steps[at] = append(steps[at], func() {
				known[asker] = append(known[asker], m)
				asker.sees(known[asker]...)
			})
		}
	}
	clock := time.NewTicker(tick) // the delays are the test's input
	defer clock.Stop()
	for _, due := range steps[:last+1] {
		for _, step := range due {
			step()
		}
		<-clock.C
	}
	return lastStart
}

func TestLostDisksAndKilledLeadersLoseNoWrite(t *testing.T) {
	slow.System(t)
	r := newRig(t, 3)
	r.timing = "lan"
	id := r.form(r.machines...)
	founder := r.leaderAt(r.machines[0])
	var times []time.Duration
	for round := range rounds(30) {
		r.countInAll(r.machines[round%3], 2*round+1)
		lost := r.machines[(founder+round)%3]
		lost.loseDisk()
		if round%2 == 1 {
			lost.address = newAddress()
			publish(r.machines...)
		}
		lost.start()
		lost.says(readyLine)

		at := r.leaderAt(lost)
		leader, other := r.machines[at], r.machines[(at+1)%3]
		_, _ = leader.try("sessions", "move", "a", leader.name) // it fails if the session is there already
		killed := time.Now()
		leader.kill()
		r.countInAll(other, 2*round+2)
		times = append(times, time.Since(killed).Round(time.Millisecond))

		leader.start()
		if now := r.oneCluster(r.machines...); now != id {
			t.Fatalf("round %d: cluster %s has become %s", round, id, now)
		}
	}
	logTimes(t, "from the leader's death until all sessions have answered", times, 3*time.Second)
}

func (r *rig) countInAll(at *machine, nth int) {
	r.Helper()
	for _, session := range []string{"a", "b", "c"} {
		at.counts(session, nth)
	}
}

// leaderAt is the index of the machine that leads, as one of them sees it.
func (r *rig) leaderAt(asked *machine) (index int) {
	r.eventually("a node leads", func() bool {
		summary := asked.status().Summary
		index = slices.IndexFunc(r.machines, func(m *machine) bool { return strings.Contains(summary, m.name+" leads") })
		return index >= 0
	})
	return index
}
