package storedjobs_test

import (
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const polling = "schedule:default:poll"

func startWithLimits(t *testing.T, set ...string) *rig {
	t.Helper()
	r := newRig(t, set...)
	r.cfg.Adapter = "testdata/limits.py"
	return r.start()
}

func (r *rig) ask(op jobwire.Op, id string) (job jobwire.Job, err error) {
	err = r.Call(r.t.Context(), jobwire.Tool, jobwire.Request{Op: op, ID: id}, &job)
	return job, err
}

func (r *rig) awaitWaitFor(id, text string) {
	r.t.Helper()
	r.until(id+" waits for "+text, func() bool {
		job, _ := r.ask(jobwire.Get, id)
		return strings.Contains(job.WaitsFor, text)
	})
}

func TestJobWaitsForMaxRunningAndSaysSo(t *testing.T) {
	t.Parallel()
	r := startWithLimits(t, "job_share=1")
	for _, id := range []string{"one", "two"} {
		r.submit(r, "bounded", args{"name": id}, snakepit.Plan{}, snakepit.CallID(id))
	}
	r.awaitRun("one")
	r.awaitWaitFor("two", "max_running: its tool allows 1 job at a time")
	r.must(r.submit(r, "square", args{"n": 2}, snakepit.Plan{}).Result(t.Context(), nil))
	if r.runsOf("two") != 0 {
		t.Error("two jobs of the tool run")
	}
	r.finish("one", "two")
	r.must(snakepit.Result(t.Context(), r, "two", nil))
}

func TestScheduleBehindALongJobNamesTheShare(t *testing.T) {
	t.Parallel()
	r := startWithLimits(t, "env.EVERY=1s")
	r.work("long")
	r.awaitWaitFor(polling, "job_share: its pool runs 1 job at a time; raise job_share or pool_size")
	isInStatus := func() bool {
		return strings.Contains(strings.Join(r.Warnings(), " "), polling+" has missed a run, since it waits for job_share")
	}
	r.until("the status has the missed run", isInStatus)
	r.finish("long")
	r.until("the warning has gone", func() bool { return !isInStatus() })
}

func TestDeclaredScheduleTakesTurnsWithABacklog(t *testing.T) {
	t.Parallel()
	r := startWithLimits(t, "pool_size=1", "env.EVERY=1s")
	for _, id := range []string{"a", "b", "c", "d"} {
		r.work(id)
	}
	r.awaitRun("a")
	r.awaitWaitFor(polling, "job_share")
	before := r.runsOf("poll")
	r.finish("a", "b")
	r.awaitRun("c")
	if r.runsOf("poll") == before {
		t.Error("the schedule waits for the whole backlog")
	}
	r.finish("c", "d")
}

func TestDeclaredScheduleRunsNow(t *testing.T) {
	t.Parallel()
	r := startWithLimits(t, "pool_size=1", "env.EVERY=1h")
	awaitNext := func(runs int) (job jobwire.Job) {
		r.until("it waits for its next run", func() bool {
			job, _ = r.ask(jobwire.Get, polling)
			return r.runsOf("poll") == runs && time.Until(jobwire.Time(job.Due)) > time.Minute
		})
		return job
	}
	before := awaitNext(1)
	_, err := r.ask(jobwire.RunNow, polling)
	r.must(err)
	if after := awaitNext(2); after.Due != before.Due {
		t.Errorf("the next run has moved from %d to %d", before.Due, after.Due)
	}
	_, err = r.ask(jobwire.RunNow, "schedule:default:none")
	r.wantError(err, errdefs.CallNotFound, "no stored job")
}

func TestManyJobsEndAtARefusedOne(t *testing.T) {
	t.Parallel()
	r := startWithLimits(t, "pool_size=1")
	var note string
	r.must(r.Call(t.Context(), "split_wrongly", nil, &note))
	if ids := r.ids(r); ids != "part-0 part-1" || !strings.Contains(note, "its first 2 jobs") {
		t.Errorf("the jobs are %s, and the note is %q", ids, note)
	}
}

func TestToolSubmitsTenThousandParts(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := startWithLimits(t)
	r.must(r.Call(t.Context(), "square", args{"n": 0}, nil))
	began := time.Now()
	var last string
	r.must(r.submit(r, "split", args{"count": 10_000}, snakepit.Plan{}).Result(t.Context(), &last))
	t.Logf("the parts are stored after %s", time.Since(began))
	if job, err := r.ask(jobwire.Get, last); job.ID != "part-9999" || err != nil {
		t.Errorf("the last part is %q, %v", job.ID, err)
	}
}
