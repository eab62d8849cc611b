package drivertest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// testTimeout bounds each test of a contract. It allows for real processes on a busy
// machine.
const testTimeout = 30 * time.Second

// Contract is what [TestLauncher] needs. The worker that Spec starts must offer:
//
//	echo(value)       returns value
//	count(n)          yields the integers 0 to n-1
//	total(numbers)    numbers is its input stream; returns their sum
//	wait()            runs until it's cancelled
//	fail(message)     raises an error with that message, of the type that is usual in the adapter's language
//	ask(value)        returns what the host tool "answer" returns for {value: value}
//	die()             ends its process at once, as os._exit(3) does
//
// [ContractTools] are the same tools in Go, for the fake launcher.
type Contract struct {
	Launcher driver.Launcher
	Spec     driver.Spec
}

// TestLauncher tests that a launcher keeps the contract of driver.Launcher,
// driver.Worker and driver.Running. It calls open for each subtest.
func TestLauncher(t *testing.T, open func(t *testing.T) Contract) {
	t.Helper()
	for name, test := range map[string]func(*fixture){
		"WorkerSaysWhatItOffers":                 workerSaysWhatItOffers,
		"CallGivesItsResult":                     callGivesItsResult,
		"DoneIsClosedBeforeTheResultIsGiven":     doneIsClosedBeforeTheResultIsGiven,
		"ChunksComeInOrder":                      chunksComeInOrder,
		"InputReachesTheTool":                    inputReachesTheTool,
		"ToolErrorIsTyped":                       toolErrorIsTyped,
		"UnknownToolIsNotFound":                  unknownToolIsNotFound,
		"CancelFreesTheCallerAtOnce":             cancelFreesTheCallerAtOnce,
		"CancelledWorkerServesAgain":             cancelledWorkerServesAgain,
		"DeathEndsTheCallAndTheWorker":           deathEndsTheCallAndTheWorker,
		"StartOnADeadWorkerSaysThatNothingRan":   startOnADeadWorkerSaysThatNothingRan,
		"StoppedWorkerEndsWithoutError":          stoppedWorkerEndsWithoutError,
		"StopMayBeCalledTwice":                   stopMayBeCalledTwice,
		"KillEndsARunningCall":                   killEndsARunningCall,
		"WorkerCallsTheHost":                     workerCallsTheHost,
		"LaunchOfACancelledContextLeavesNothing": launchOfACancelledContextLeavesNothing,
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
			defer cancel()
			test(newFixture(ctx, t, open(t)))
		})
	}
}

func workerSaysWhatItOffers(b *fixture) {
	d := b.worker.Description()
	var names []string
	for _, t := range d.Tools {
		names = append(names, t.Name)
	}
	want := []string{"ask", "count", "die", "echo", "fail", "total", "wait"}
	if diff := cmp.Diff(want, names); diff != "" {
		b.Errorf("tools (-want +got):\n%s", diff)
	}
	if d.Slots < 1 || d.Process.PID <= 0 || d.Adapter == "" {
		b.Errorf("description %+v lacks slots, pid or adapter", d)
	}
	for _, t := range d.Tools {
		wantStream := t.Name == "count"
		wantInput := t.Name == "total"
		hasInput := t.InputStream != ""
		if t.Stream != wantStream || hasInput != wantInput {
			b.Errorf("tool %s: stream %t, input stream %q", t.Name, t.Stream, t.InputStream)
		}
	}
}

func callGivesItsResult(b *fixture) {
	for _, v := range []any{"hello", int64(-7), []byte{0, 1, 255}, nil, true} {
		got := b.result(b.start("echo", map[string]any{"value": v}, nil))
		b.equal("echo", got, v)
	}
}

func doneIsClosedBeforeTheResultIsGiven(b *fixture) {
	run := b.start("echo", map[string]any{"value": "x"}, nil)
	b.result(run)
	select {
	case <-run.Done():
	default:
		b.Error("the result is there and Done isn't closed")
	}
}

func chunksComeInOrder(b *fixture) {
	run := b.start("count", map[string]any{"n": 100}, func(inv *driver.Invocation) { inv.Stream = true })
	chunks, _, err := b.all(run)
	if err != nil || len(chunks) != 100 {
		b.Fatalf("%d chunks (%v), want 100", len(chunks), err)
	}
	for i, c := range chunks {
		b.equal("chunk", c, i)
	}
}

func inputReachesTheTool(b *fixture) {
	run := b.start("total", nil, func(inv *driver.Invocation) { inv.Input = true })
	for n := range 10 {
		if err := run.Send(b.ctx, encode(n)); err != nil {
			b.Fatal(err)
		}
	}
	if err := run.CloseSend(); err != nil {
		b.Fatal(err)
	}
	b.equal("total", b.result(run), 45)
}

func toolErrorIsTyped(b *fixture) {
	_, _, err := b.all(b.start("fail", map[string]any{"message": "no luck"}, nil))
	wantReason(b.T, err, errdefs.PythonException)
	var e *errdefs.Error
	if !errors.As(err, &e) || e.Exception == nil || e.Exception.Message != "no luck" {
		b.Errorf("error %+v doesn't carry the exception", err)
	}
	b.equal("echo after a failure", b.result(b.start("echo", map[string]any{"value": 1}, nil)), 1)
}

func unknownToolIsNotFound(b *fixture) {
	_, _, err := b.all(b.start("nothing", nil, nil))
	wantReason(b.T, err, errdefs.ToolNotFound)
}

func cancelFreesTheCallerAtOnce(b *fixture) {
	run := b.start("wait", nil, nil)
	run.Cancel(errdefs.New(errdefs.Cancelled, "enough"))
	_, err := run.Recv(b.ctx)
	wantReason(b.T, err, errdefs.Cancelled)
	run.Cancel(errdefs.New(errdefs.Deadline, "again")) // does nothing
	b.wait("end of a cancelled call", run.Done())
}

func cancelledWorkerServesAgain(b *fixture) {
	run := b.start("wait", nil, nil)
	run.Cancel(errdefs.New(errdefs.Deadline, "too late"))
	b.wait("end of a cancelled call", run.Done())
	b.equal("echo", b.result(b.start("echo", map[string]any{"value": 1}, nil)), 1)
}

func deathEndsTheCallAndTheWorker(b *fixture) {
	run := b.start("die", nil, nil)
	_, _, err := b.all(run)
	wantReason(b.T, err, errdefs.WorkerCrashed)
	if !errdefs.MayHaveRun(err) {
		b.Errorf("%v doesn't say that the call may have run", err)
	}
	b.wait("end of the call", run.Done())
	b.wait("end of the worker", b.worker.Done())
	wantReason(b.T, b.worker.Err(), errdefs.WorkerCrashed)
}

func startOnADeadWorkerSaysThatNothingRan(b *fixture) {
	_, _, _ = b.all(b.start("die", nil, nil))
	b.wait("end of the worker", b.worker.Done())
	_, err := b.worker.Start(b.ctx, driver.Invocation{ID: "late", Tool: "echo", Payload: encode(map[string]any{"value": 1})})
	wantReason(b.T, err, errdefs.WorkerCrashed)
	if errdefs.MayHaveRun(err) {
		b.Errorf("%v says that it may have run", err)
	}
}

func stoppedWorkerEndsWithoutError(b *fixture) {
	if err := b.worker.Stop(b.ctx); err != nil {
		b.Fatal(err)
	}
	b.wait("end of the worker", b.worker.Done())
	if err := b.worker.Err(); err != nil {
		b.Errorf("Err after Stop: %v", err)
	}
}

func stopMayBeCalledTwice(b *fixture) {
	for range 2 {
		if err := b.worker.Stop(b.ctx); err != nil {
			b.Error(err)
		}
	}
}

func killEndsARunningCall(b *fixture) {
	run := b.startRunning()
	b.worker.Kill(errdefs.New(errdefs.WorkerHung, "it doesn't answer"))
	_, _, err := b.all(run)
	if err == nil || !errdefs.MayHaveRun(err) {
		b.Errorf("error %v doesn't say that the call may have run", err)
	}
	b.wait("end of the worker", b.worker.Done())
}

func workerCallsTheHost(b *fixture) {
	b.equal("ask", b.result(b.start("ask", map[string]any{"value": "deep"}, nil)), "deep")
}

func launchOfACancelledContextLeavesNothing(b *fixture) {
	ctx, cancel := context.WithCancel(b.ctx)
	cancel()
	spec := b.c.Spec
	spec.Worker = "contract-2"
	w, err := b.c.Launcher.Launch(ctx, spec, answers{})
	if err == nil {
		b.Errorf("Launch under an ended context gave a worker")
		_ = w.Stop(b.ctx) // cleaning up what shouldn't be there
	}
}
