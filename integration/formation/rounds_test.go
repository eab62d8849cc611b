//go:build integration && linux

package formation_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestColdStartsFromOneFileGiveOneCluster(t *testing.T) {
	slow.System(t)
	for round := range program.Rounds(5) {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			r := newRig(t, 3)
			r.timing = "lan"
			r.startAtRandom(rand.New(rand.NewPCG(1, uint64(round))))
			for _, m := range r.machines {
				m.says(readyLine)
			}
			r.oneCluster(r.machines...)
		})
	}
}

// startAtRandom starts the machines within 2 s. Each machine's DNS has another machine up to 4 s after that one's start.
func (r *rig) startAtRandom(dice *rand.Rand) {
	const tick, startTicks, lateTicks = 100 * time.Millisecond, 20, 40
	steps := make([][]func(), startTicks+lateTicks)
	known := map[*machine][]*machine{}
	last := 0
	for _, m := range r.machines {
		start := dice.IntN(startTicks)
		steps[start] = append(steps[start], func() { m.start() })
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
}

func TestLostDisksAndKilledLeadersLoseNoWrite(t *testing.T) {
	slow.System(t)
	r := newRig(t, 3)
	r.timing = "lan"
	id := r.form(r.machines...)
	founder := r.leaderAt(r.machines[0])
	for round := range program.Rounds(3) {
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
		leader.kill()
		r.countInAll(other, 2*round+2)

		leader.start()
		if now := r.oneCluster(r.machines...); now != id {
			t.Fatalf("round %d: cluster %s has become %s", round, id, now)
		}
	}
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
