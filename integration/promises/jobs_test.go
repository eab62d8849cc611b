//go:build integration && linux

package promises_test

import (
	"context"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestAcceptedJobIsNeverLostAndNeverStartsEarly(t *testing.T) {
	t.Parallel()
	m, running := newMachine(t), newGate(t)
	h := m.serve(t, "orphan_grace=1m")
	submit(t, h, "running", "hold", running.args(), snakepit.Plan{})
	running.awaitRun(t)
	submit(t, h, "waiting", "add", args{"a": 1, "b": 2}, snakepit.Plan{})
	due := time.Now().Add(2 * time.Second)
	submit(t, h, "soon", "now", nil, snakepit.Plan{At: due})
	submit(t, h, "tomorrow", "now", nil, snakepit.Plan{After: 24 * time.Hour})

	h.kill(t)
	h = m.serve(t)
	running.open(t)

	pid, err := resultOf[int](t, h, "running")
	must(t, err)
	want(t, "the worker of the running job", pid, running.worker(t))
	want(t, "its runs", running.runs(), 1)
	sum, err := resultOf[int](t, h, "waiting")
	must(t, err)
	want(t, "the result of the waiting job", sum, 3)
	start, err := resultOf[int64](t, h, "soon")
	must(t, err)
	if early := due.Sub(time.Unix(0, start)); early > 0 {
		t.Errorf("the job has started %s early", early)
	}
	later, err := snakepit.FindJob(t.Context(), h, "tomorrow")
	must(t, err)
	want(t, "the state of tomorrow's job", later.State, snakepit.JobQueued)
}

func TestJobThatDiesWithItsMachineRunsAgainOnlyIfItIsIdempotent(t *testing.T) {
	t.Parallel()
	m, plain, idempotent := newMachine(t), newGate(t), newGate(t)
	h := m.serve(t, "slots=4")
	submit(t, h, "plain", "hold", plain.args(), snakepit.Plan{})
	submit(t, h, "idempotent", "hold", idempotent.args(), snakepit.Plan{}, snakepit.Idempotent())
	plain.awaitRun(t)
	idempotent.awaitRun(t)

	m.killAll(t)
	plain.open(t)
	idempotent.open(t)
	h = m.serve(t)

	_, err := resultOf[int](t, h, "plain")
	wantReason(t, err, errdefs.OutcomeUnknown)
	want(t, "the runs of the plain job", plain.runs(), 1)
	_, err = resultOf[int](t, h, "idempotent")
	must(t, err)
	want(t, "the runs of the idempotent job", idempotent.runs(), 2)
}

func submit(t *testing.T, sp snakepit.Caller, id, tool string, in args, plan snakepit.Plan, options ...snakepit.CallOption) {
	t.Helper()
	_, err := snakepit.Submit(t.Context(), sp, tool, in, plan, append(options, snakepit.CallID(id))...)
	must(t, err)
}

// resultOf waits for the end of a job that has to exist, and no longer than patience.
func resultOf[Out any](t *testing.T, sp snakepit.Caller, id string) (out Out, err error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	job, err := snakepit.FindJob(ctx, sp, id)
	must(t, err)
	err = job.Result(ctx, &out)
	return out, err
}
