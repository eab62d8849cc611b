package mcpjobs

import (
	"maps"
	"slices"
	"time"
)

// giveWayAfter is for how long a question that has no open request may keep other calls from their slot.
const giveWayAfter = time.Minute

// GiveWay is called when a call has waited in vain for a pool. It fails the old questions of stateless
// clients there, since nothing tells that such a client has left. It reports whether any question is open.
func (t *Table) GiveWay(pool string) (isAsking bool) {
	if t.hasNoQuestions() {
		return false
	}
	t.mu.Lock()
	all := slices.Collect(maps.Values(t.bySecret))
	t.mu.Unlock()
	for _, j := range all {
		if j.Pool == pool {
			isAsking = j.giveWay() || isAsking
		}
	}
	return isAsking
}

func (t *Table) hasNoQuestions() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.askers) == 0
}

func (j *Job) giveWay() (isAsking bool) {
	news, _ := j.read(Visit{})
	for _, q := range news.Questions {
		if j.Stateless && time.Since(q.posed) >= giveWayAfter {
			j.apply(Visit{Answers: map[int]Answer{q.Number: {Failure: "a minute has passed, and other calls wait for the tool's slot"}}})
		}
	}
	return len(news.Questions) > 0
}
