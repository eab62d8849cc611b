package drivertest

import (
	"context"
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Handover is what [TestReattacher] needs. The worker that Spec starts must offer the
// tools of a [Contract].
type Handover struct {
	Launcher driver.Launcher
	Spec     driver.Spec
	// Next ends the launcher and returns that of the next host. The launcher's workers
	// have been stopped or left before.
	Next func(t *testing.T) driver.Launcher
}

// TestReattacher tests that a launcher keeps the contract of driver.Reattacher and
// Worker.Leave. It calls open for each subtest.
func TestReattacher(t *testing.T, open func(t *testing.T) Handover) {
	t.Helper()
	for name, test := range map[string]func(*reattachFixture){
		"LeftWorkerEndsForItsHostWithoutError": leftWorkerEndsForItsHostWithoutError,
		"LeaveEndsCallsUnderWay":               leaveEndsCallsUnderWay,
		"SurvivorIsTheSameProcess":             survivorIsTheSameProcess,
		"SurvivorIsGivenOnce":                  survivorIsGivenOnce,
		"StoppedWorkerIsNoSurvivor":            stoppedWorkerIsNoSurvivor,
		"AnotherCommandsSurvivorIsRefused":     anotherCommandsSurvivorIsRefused,
		"ForsakenSurvivorIsGone":               forsakenSurvivorIsGone,
		"DeathOfASurvivorIsTold":               deathOfASurvivorIsTold,
		"SurvivorCanBeLeftAgain":               survivorCanBeLeftAgain,
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
			defer cancel()
			h := open(t)
			test(&reattachFixture{newFixture(ctx, t, Contract{Launcher: h.Launcher, Spec: h.Spec}), h.Next})
		})
	}
}

// reattachFixture is a launched worker that can be left to the next host.
type reattachFixture struct {
	*fixture

	open func(t *testing.T) driver.Launcher
}

func (h *reattachFixture) leave() {
	h.Helper()
	h.worker.Leave()
}

func (h *reattachFixture) next() driver.Reattacher {
	h.Helper()
	return h.open(h.T)
}

func (h *reattachFixture) reattach(r driver.Reattacher) {
	h.Helper()
	w, err := r.Reattach(h.ctx, h.c.Spec, answers{})
	if err != nil {
		h.Fatalf("Reattach: %v", err)
	}
	h.worker = w
	h.stopAtTheEnd(h.ctx, w)
}

func leftWorkerEndsForItsHostWithoutError(h *reattachFixture) {
	for range 2 {
		h.leave()
		select {
		case <-h.worker.Done():
		default:
			h.Fatal("Leave returns before Done is closed")
		}
	}
	if err := h.worker.Err(); err != nil {
		h.Errorf("Err after Leave: %v", err)
	}
	_, err := h.worker.Start(h.ctx, driver.Invocation{ID: "late", Tool: "echo", Payload: encode(map[string]any{"value": 1})})
	if err == nil || errdefs.MayHaveRun(err) {
		h.Errorf("Start after Leave: %v, want an error that says it didn't run", err)
	}
	if err := h.worker.Stop(h.ctx); err != nil {
		h.Errorf("Stop after Leave: %v", err)
	}
	if got := h.next().Survivors(); len(got) != 1 {
		h.Errorf("survivors %+v, want the one: Stop came too late", got)
	}
}

func leaveEndsCallsUnderWay(h *reattachFixture) {
	run := h.startRunning()
	h.leave()
	_, _, err := h.all(run)
	if err == nil || !errdefs.MayHaveRun(err) {
		h.Errorf("error %v doesn't say that the call may have run", err)
	}
	h.wait("end of the call", run.Done())
	h.reattach(h.next())
	h.equal("echo", h.result(h.start("echo", map[string]any{"value": 1}, nil)), 1)
}

func survivorIsTheSameProcess(h *reattachFixture) {
	before := h.worker.Description().Process
	h.leave()
	h.reattach(h.next())
	if got := h.worker.Description().Process; got != before {
		h.Errorf("process %+v, want %+v", got, before)
	}
	h.equal("ask", h.result(h.start("ask", map[string]any{"value": "deep"}, nil)), "deep")
	if err := h.worker.Stop(h.ctx); err != nil || h.worker.Err() != nil {
		h.Errorf("Stop: %v, Err: %v", err, h.worker.Err())
	}
}

func survivorIsGivenOnce(h *reattachFixture) {
	h.leave()
	r := h.next()
	want := driver.Survivor{Worker: h.c.Spec.Worker, Pool: h.c.Spec.Pool}
	if got := r.Survivors(); !slices.Equal(got, []driver.Survivor{want}) {
		h.Errorf("survivors %+v, want %+v", got, want)
	}
	h.reattach(r)
	if got := r.Survivors(); len(got) > 0 {
		h.Errorf("survivors %+v once they were given", got)
	}
	r.Forsake(h.c.Spec.Worker) // does nothing
	h.equal("echo", h.result(h.start("echo", map[string]any{"value": 1}, nil)), 1)
	_, err := r.Reattach(h.ctx, h.c.Spec, answers{})
	wantReason(h.T, err, errdefs.WorkerNotFound)
}

func stoppedWorkerIsNoSurvivor(h *reattachFixture) {
	if err := h.worker.Stop(h.ctx); err != nil {
		h.Fatal(err)
	}
	h.leave() // too late
	if got := h.next().Survivors(); len(got) > 0 {
		h.Errorf("survivors %+v, want none", got)
	}
}

func anotherCommandsSurvivorIsRefused(h *reattachFixture) {
	h.leave()
	r := h.next()
	spec := h.c.Spec
	spec.Command.Env = append(slices.Clone(spec.Command.Env), "OTHER=1")
	if w, err := r.Reattach(h.ctx, spec, answers{}); err == nil {
		h.stopAtTheEnd(h.ctx, w)
		h.Error("a worker of another command goes on")
	}
	_, err := r.Reattach(h.ctx, h.c.Spec, answers{})
	wantReason(h.T, err, errdefs.WorkerNotFound)
}

func forsakenSurvivorIsGone(h *reattachFixture) {
	h.leave()
	r := h.next()
	r.Forsake("nobody")
	r.Forsake(h.c.Spec.Worker)
	if got := r.Survivors(); len(got) > 0 {
		h.Errorf("survivors %+v, want none", got)
	}
	_, err := r.Reattach(h.ctx, h.c.Spec, answers{})
	wantReason(h.T, err, errdefs.WorkerNotFound)
}

func deathOfASurvivorIsTold(h *reattachFixture) {
	h.leave()
	h.reattach(h.next())
	_, _, err := h.all(h.start("die", nil, nil))
	wantReason(h.T, err, errdefs.WorkerCrashed)
	h.wait("end of the worker", h.worker.Done())
	wantReason(h.T, h.worker.Err(), errdefs.WorkerCrashed)
}

func survivorCanBeLeftAgain(h *reattachFixture) {
	h.leave()
	h.reattach(h.next())
	h.leave()
	if err := h.worker.Err(); err != nil {
		h.Errorf("Err after Leave: %v", err)
	}
}
