package calls_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestEachOperationIsSpelledAsReleasedNodesReadIt(t *testing.T) {
	const result = "snakepit.result"
	plain := driver.Request{Tool: "pay", CallID: "id", Payload: []byte("args")}
	named := func(tool, payload string, action driver.JobAction) driver.Request {
		return driver.Request{Tool: tool, CallID: "id", Named: true, Payload: []byte(payload), Job: action}
	}
	once, job, look := named("pay", "args", ""), calls.AsJob(plain), calls.Ask(calls.Look, "id")
	for i, c := range []struct {
		op        calls.Op
		got, want driver.Request
	}{
		{calls.Run, plain, plain},
		{calls.RunOnce, once, once},
		{calls.StartJob, job, named("pay", "args", "start")},
		{calls.StartJob, calls.Resumption(job), job},
		{calls.TakeJob, calls.AsMovedJob(job, 17), named("pay", "args", "move 17")},
		{calls.Fetch, calls.Ask(calls.Fetch, "id"), named(result, "\x80", "")},
		{calls.Look, look, named(result, "\x80", "look")},
		{calls.Look, calls.Search(&look, false), named(result, "1", "look")},
		{calls.Cancel, calls.Ask(calls.Cancel, "id"), named(result, "\x80", "cancel")},
		{calls.MarkDelivered, calls.Ask(calls.MarkDelivered, "id"), named(result, "\x80", "delivered")},
		{calls.ExpectJobs, calls.Announce(calls.ExpectJobs, "id"), named(result, "0", "expect")},
		{calls.ExpectNoJobs, calls.Announce(calls.ExpectNoJobs, "id"), named(result, "0", "expect none")},
		{calls.Locate, calls.Ask(calls.Locate, "id"), driver.Request{Tool: result, CallID: "id", Named: true, Stream: true, Payload: []byte("0")}},
		{calls.JoinJob, calls.Search(&job, true), driver.Request{Tool: result, CallID: "id", Payload: []byte("1"), Job: "start", ResumedNamed: true}},
		{calls.Resume, calls.Search(&once, false), driver.Request{Tool: result, CallID: "id", Payload: []byte("1")}},
		{calls.Resume, calls.Resumption(plain), driver.Request{Tool: result, CallID: "id", Payload: []byte("0"), ResumedTool: "pay", Idempotent: true}},
		{calls.Resume, calls.Resumption(once), driver.Request{
			Tool: result, CallID: "id", Payload: []byte("args"), ResumedTool: "pay", ResumedNamed: true, Idempotent: true,
		}},
	} {
		if diff := cmp.Diff(c.want, c.got); diff != "" {
			t.Errorf("row %d: %s", i, diff)
		}
		if op := calls.OpOf(&c.want); op != c.op {
			t.Errorf("row %d is read as operation %d instead of %d", i, op, c.op)
		}
	}
	if got, ticket := calls.MovedJob(named("pay", "args", "move 17")); ticket != 17 || !cmp.Equal(got, job) {
		t.Errorf("a moved job is read as %+v with ticket %d", got, ticket)
	}
}

func TestMoveOfAJobIsToldFromThatOfASessionAcrossTheWire(t *testing.T) {
	reworded := errdefs.Of(calls.JobMoved())
	reworded.Message = "gone"
	for err, want := range map[error]bool{reworded: true, driver.SessionMoved("s"): false} {
		if got := calls.HasJobMoved(errdefs.FromProto(errdefs.ToProto(err))); got != want {
			t.Errorf("%v: %t", err, got)
		}
	}
}
