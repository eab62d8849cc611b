package mcptool

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// For so long a question may keep other calls from their slot while no request visits its job. A task gets
// more time, because its author expects a slow user, and a client may stop polling while it shows a form.
const (
	giveWayAfter      = time.Minute
	taskGivesWayAfter = 5 * time.Minute
)

// GiveWay is called when a call has waited in vain for a pool. It fails the questions there whose clients
// are silent, since nothing else tells that such a client has left. It reports whether any question is open.
func (t *Jobs) GiveWay(pool string) (isAsking bool) {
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

func (t *Jobs) hasNoQuestions() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.questions == 0
}

func (j *Job) giveWay() (isAsking bool) {
	patience := giveWayAfter
	if j.Task {
		patience = taskGivesWayAfter
	}
	news, _ := j.read(Visit{})
	for _, q := range news.Questions {
		if min(time.Since(q.posed), j.Silence(), j.silenceOfCopies()) >= patience {
			failure := fmt.Sprintf("it has been silent for %s, and other calls wait for the tool's slot", patience)
			j.apply(Visit{Answers: map[int]Answer{q.Number: {Failure: failure}}})
		}
	}
	return len(news.Questions) > 0
}

// enter counts a visit until exit.
func (j *Job) enter() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.visitors++
}

func (j *Job) exit() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.visitors--
	j.visited = time.Now()
}

func (j *Job) noteCopyVisited(ago time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if ago < time.Since(j.visitedCopy) {
		j.visitedCopy = time.Now().Add(-ago)
	}
}

func (j *Job) silenceOfCopies() time.Duration {
	j.mu.Lock()
	defer j.mu.Unlock()
	return time.Since(j.visitedCopy)
}

// Silence is the time since a client's request has last been with the job.
func (j *Job) Silence() time.Duration {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.visitors > 0 {
		return 0
	}
	return time.Since(j.visited)
}
