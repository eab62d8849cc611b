package callids

import (
	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// Backlog has the chunks that a running job has given. Its worker keeps only the latest for the next host.
type Backlog struct {
	First  uint64
	Chunks [][]byte
}

// passRunning tells the next host that the call, which goes on in its worker, is a job.
func (r *namedRun) passRunning() {
	passed := &r.table.passed
	if !r.isJob() || !passed.wanted.Load() {
		return
	}
	job := QueuedJob{Request: driver.Request{CallID: r.Request.CallID}, Running: &Backlog{}}
	job.Running.First, job.Running.Chunks = r.entry.Chunks()
	passed.mu.Lock()
	defer passed.mu.Unlock()
	passed.all = append(passed.all, job)
}

// countInherited counts a running job of the last host, until uncount is called.
func (t *Table) countInherited(id string) (uncount func()) {
	if _, isJob := t.backlogs.Load(id); !isJob {
		return func() {}
	}
	t.jobs.Add(1)
	return func() { t.jobs.Add(-1) }
}

// inherit marks a worker's kept call as a job if the last host has said so. It returns the chunks that the
// worker doesn't have any more, and counts them into the call.
func (t *Table) inherit(call *results.Call) (earlier [][]byte) {
	found, _ := t.backlogs.LoadAndDelete(call.ID)
	backlog, isJob := found.(*Backlog)
	call.IsJob = isJob
	if !isJob || call.FirstChunk < backlog.First || call.FirstChunk-backlog.First > uint64(len(backlog.Chunks)) {
		return nil
	}
	earlier = backlog.Chunks[:call.FirstChunk-backlog.First]
	call.FirstChunk = backlog.First
	return earlier
}
