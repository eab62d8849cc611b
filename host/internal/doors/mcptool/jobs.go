package mcptool

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	maxJobs = 16384 // of all owners
	// maxQuestions bounds the open questions, because each takes a place of the knob host_tool_limit.
	maxQuestions    = 128
	maxOwnQuestions = 32 // of one owner, so that it leaves places to others
	// collectWait is how long the end of a job that is no task waits for its client.
	collectWait = time.Minute
	// maxEndedTasks and maxFailure bound what is remembered of tasks besides their calls' ids.
	maxEndedTasks, maxFailure = 4096, 4 << 10
)

// JobSpec describes a job.
type JobSpec struct {
	ID      string
	Owner   string // the principal's name
	Tool    string
	Pool    string
	Session string // as the host names it; empty: the call has none
	Call    string // is the same for the repeats of a call with a key; empty: it has none
	Task    bool
	// KeepsResult makes an ended task hold its result, which is otherwise read by the call's id.
	KeepsResult bool
	Limit       int64 // of the owner's jobs at once; zero: none
}

// Jobs has the jobs of one process. The zero value is empty.
type Jobs struct {
	mu         sync.Mutex // guards the fields below
	byID       map[string]*Job
	bySecret   map[string]*Job   // the jobs that count for their owners
	byCall     map[string][]*Job // the same, the oldest first
	counts     map[string]int64
	questions  int            // how many are open
	askers     map[string]int // the same by owner
	endedTasks []*Job         // the oldest first
}

// Start runs a call in the background, with the values of ctx. It fails with rate_limited.
func (t *Jobs) Start(ctx context.Context, spec JobSpec, run func(context.Context, *Job) *End) (*Job, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case spec.Limit > 0 && t.counts[spec.Owner] >= spec.Limit:
		return nil, errdefs.New(errdefs.RateLimited, "the token may have %d calls at once", spec.Limit)
	case len(t.bySecret) >= maxJobs:
		return nil, errdefs.New(errdefs.RateLimited, "the host has %d MCP calls at once", maxJobs)
	case t.byID == nil:
		t.byID, t.bySecret = map[string]*Job{}, map[string]*Job{}
		t.byCall, t.counts, t.askers = map[string][]*Job{}, map[string]int64{}, map[string]int{}
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	j := &Job{JobSpec: spec, Secret: rand.Text(), stop: stop, changed: make(chan struct{}), news: News{Updated: time.Now()}, visited: time.Now()}
	t.byID[j.ID], t.bySecret[j.Secret] = j, j
	t.counts[j.Owner]++
	if j.Call != "" {
		t.byCall[j.Call] = append(t.byCall[j.Call], j)
	}
	j.running.Go(func() {
		defer stop()
		t.finish(j, run(ctx, j))
	})
	return j, nil
}

// Count returns the number of an owner's jobs.
func (t *Jobs) Count(owner string) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts[owner]
}

// OfSecret returns the job of a worker, or nil.
func (t *Jobs) OfSecret(secret string) *Job {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.bySecret[secret]
}

// OfCall returns the ids of the first few jobs that have a call.
func (t *Jobs) OfCall(call string) (ids []string) {
	const most = 8
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, j := range t.byCall[call][:min(len(t.byCall[call]), most)] {
		ids = append(ids, j.ID)
	}
	return ids
}

// Ask blocks until a job's client has answered a question, or ctx has ended.
func (t *Jobs) Ask(ctx context.Context, j *Job, q Question) Answer {
	if q.IsCopy { // No host tool waits for it.
		return j.ask(ctx, q)
	}
	if !t.addAsker(j.Owner) {
		return Answer{Failure: "too many questions wait for their clients"}
	}
	defer t.removeAsker(j.Owner)
	return j.ask(ctx, q)
}

func (t *Jobs) addAsker(owner string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.questions >= maxQuestions || t.askers[owner] >= maxOwnQuestions {
		return false
	}
	t.questions++
	t.askers[owner]++
	return true
}

func (t *Jobs) removeAsker(owner string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.questions--
	t.askers[owner]--
	if t.askers[owner] == 0 {
		delete(t.askers, owner)
	}
}

// Visit returns a job's news, or nil if the visitor has no such job. With Follow, ctx bounds the wait.
func (t *Jobs) Visit(ctx context.Context, v Visit) *News {
	t.mu.Lock()
	j := t.byID[v.Job]
	t.mu.Unlock()
	if j == nil || j.Owner != v.Owner || j.Tool != v.Tool {
		return nil
	}
	if v.Silence != nil {
		j.noteCopyVisited(*v.Silence)
	} else {
		j.enter()
		defer j.exit()
	}
	j.apply(v)
	for {
		news, changed := j.read(v)
		if news.End != nil && !j.Task && (v.Follow || v.Cancel) {
			t.remove(j)
		}
		if !v.Follow || news.End != nil || len(news.Notes)+len(news.Questions) > 0 {
			return &news
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return &news
		}
	}
}

// Abandon waits for the end of a job whose client has left, and forgets the job.
func (t *Jobs) Abandon(j *Job) {
	j.leave()
	j.running.Wait()
	t.remove(j)
}

// Sweep forgets the ends that no client has come for, and the tasks that have ended more than ttl ago.
func (t *Jobs) Sweep(ttl time.Duration) {
	for _, j := range t.all() {
		keep := collectWait
		if j.Task {
			keep = ttl
		}
		if news, _ := j.read(Visit{}); news.End != nil && time.Since(news.Updated) > keep {
			t.remove(j)
		}
	}
	t.trimEndedTasks()
}

// Erase forgets the ended jobs of some sessions.
func (t *Jobs) Erase(sessions []string) {
	sessions = slices.Sorted(slices.Values(sessions))
	for _, j := range t.all() {
		if _, isListed := slices.BinarySearch(sessions, j.Session); !isListed {
			continue
		}
		if news, _ := j.read(Visit{}); news.End != nil {
			t.remove(j)
		}
	}
	t.trimEndedTasks()
}

// StopTasks ends the contexts of all tasks.
func (t *Jobs) StopTasks() {
	for _, j := range t.all() {
		if j.Task {
			j.Stop()
		}
	}
}

// Close fails all questions, and waits for the end of all jobs.
func (t *Jobs) Close() {
	all := t.all()
	for _, j := range all {
		j.leave()
	}
	for _, j := range all {
		j.running.Wait()
	}
}

func (t *Jobs) all() []*Job {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.byID))
}

func (t *Jobs) trimEndedTasks() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.endedTasks = slices.DeleteFunc(t.endedTasks, func(j *Job) bool { return t.byID[j.ID] != j })
}

func (t *Jobs) finish(j *Job, end *End) {
	if j.Task {
		t.retire(j)
		failure := strings.Clone(end.Failure[:min(len(end.Failure), maxFailure)])
		kept := &End{Reason: end.Reason, Failure: failure, Ran: end.Ran}
		if j.KeepsResult {
			kept.Payload = end.Payload
		}
		end = kept
	}
	j.finish(end)
}

// retire keeps an ended task without counting it for its owner. A call's id knows nothing of a call that
// was refused, so the task must keep that error.
func (t *Jobs) retire(j *Job) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.uncount(j)
	t.endedTasks = append(t.endedTasks, j)
	if len(t.endedTasks) > maxEndedTasks {
		delete(t.byID, t.endedTasks[0].ID)
		t.endedTasks = t.endedTasks[1:]
	}
}

func (t *Jobs) remove(j *Job) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.uncount(j)
	delete(t.byID, j.ID)
}

// uncount needs mu.
func (t *Jobs) uncount(j *Job) {
	if t.bySecret[j.Secret] == nil {
		return
	}
	delete(t.bySecret, j.Secret)
	t.byCall[j.Call] = slices.DeleteFunc(t.byCall[j.Call], func(other *Job) bool { return other == j })
	if len(t.byCall[j.Call]) == 0 {
		delete(t.byCall, j.Call)
	}
	t.counts[j.Owner]--
	if t.counts[j.Owner] == 0 {
		delete(t.counts, j.Owner)
	}
}
