//go:build integration && linux

package failover_test

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// poisonOnce has as many jobs as a host has workers, and as its breaker allows failures. They are due at one moment, so that no
// success comes between their crashes.
func (r jobRound) poisonOnce() {
	var poisons []*errand
	for range 2 {
		poisons = append(poisons, r.load.add(errand{isPoison: true, node: r.dice.IntN(len(r.nodes)), delay: 300 * time.Millisecond, isByClock: true}))
	}
	sideBySide(poisons, r.load.submit)
	for _, e := range poisons {
		r.awaitEnd(e)
	}
}

// poisonRepeatedly cancels its job after three crashes, which have two pauses between them.
func (r jobRound) poisonRepeatedly() {
	e := r.load.add(errand{isPoison: true, node: r.dice.IntN(len(r.nodes)), every: time.Second})
	r.load.submit(e)
	r.load.awaitStarts(e, 3)
	r.insist(r.victim, "jobs", "cancel", e.name)
	r.awaitEnd(e)
}

func (r jobRound) awaitEnd(e *errand) {
	r.eventually("the end of "+e.name, func() bool {
		job, err := snakepit.FindJob(r.t.Context(), r.load.clients[0], e.name)
		return err == nil && !job.Ended.IsZero()
	})
}

// plainCalls counts the outcomes of calls that are no jobs. Faults may fail such a call, but never with circuit_open.
type plainCalls struct {
	site *site

	mu       sync.Mutex // guards outcomes
	outcomes map[string]int
}

// startPlainCalls calls a healthy tool on each node. The returned function ends that, and gives a report.
func (s jobSite) startPlainCalls() (stop func() string) {
	calls := &plainCalls{site: s.site, outcomes: map[string]int{}}
	ctx, cancel := context.WithCancel(s.t.Context())
	var calling sync.WaitGroup
	for _, c := range s.clients() {
		calling.Go(func() {
			for ; ctx.Err() == nil; pause(ctx, 100*time.Millisecond) {
				var edition string
				calls.note(c.Call(s.t.Context(), "edition", map[string]any{}, &edition, snakepit.Timeout(submitTimeout))) //nolint:contextcheck // A call that has begun goes on.
			}
		})
	}
	s.t.Cleanup(calling.Wait)
	return func() string {
		cancel()
		calling.Wait()
		if calls.outcomes[served] == 0 {
			s.t.Error("no plain call has succeeded")
		}
		return "plain calls:\n" + countLines(calls.outcomes)
	}
}

// served is the outcome of a call without an error.
const served = "served"

func (c *plainCalls) note(err error) {
	outcome := served
	if err != nil {
		outcome = cmp.Or(string(errdefs.ReasonOf(err)), err.Error())
	}
	c.mu.Lock()
	c.outcomes[outcome]++
	isFirst := c.outcomes[outcome] == 1
	c.mu.Unlock()
	if isFirst && errdefs.ReasonOf(err) == errdefs.CircuitOpen {
		c.site.t.Errorf("%s: a caller of a healthy tool is locked out: %v", clock(time.Now()), err)
	}
}
