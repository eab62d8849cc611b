package plugin

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/crashes"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/stacks"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// diagnosisTime is how long an error or a kill waits for stacks.
	diagnosisTime = 90 * time.Millisecond
	// Before the signal, the worker has so many chances to answer over its lane. Each lasts for some
	// turns of the interpreter's lock.
	chances        = 3
	chanceTime     = 15 * time.Millisecond
	diagnosisLines = 10
)

// diagnose adds a diagnosis, which says what the tool was doing, to the error of a deadline, a hang or
// a crash.
func (r *running) diagnose(ctx context.Context, err error) error {
	reason := errdefs.ReasonOf(err)
	overdue := reason == errdefs.Deadline
	workerFailed := reason == errdefs.WorkerCrashed || reason == errdefs.WorkerHung
	lost := workerFailed && errdefs.MayHaveRun(err) && isClosed(r.w.done)
	wantsDiagnosis := overdue || lost
	if !r.w.hasStacks || !wantsDiagnosis {
		return err
	}
	e := *errdefs.Of(err)
	call := r.call.Describe()
	r.w.RSS() // refreshes r.w.memory
	d := &errdefs.Diagnosis{RunTime: time.Since(call.Began), Memory: r.w.memory.Load(), Log: r.w.lastLines(diagnosisLines)}
	switch {
	case lost:
		d.Stack = stacks.OfTool(r.w.stacksAtEnd(), call.Tool, r.isAlone())
	case e.Diagnosis != nil:
		d.Stack = stacks.Trim(e.Diagnosis.Stack)
	default:
		r.Cancel(err)
		d.Stack = r.stack(ctx)
	}
	e.Diagnosis = d
	return &e
}

// isAlone reports whether this call is the only call that the worker runs.
func (r *running) isAlone() bool {
	open := r.w.lane.OpenCalls()
	isOldest := len(open) > 0 && open[0] == r.call.Describe()
	return isOldest && (len(open) == 1 || r.w.desc.Slots == 1)
}

// stack asks a live worker where the tool is. The signal can crash a worker in which Python code runs, and
// C code may return at any moment. So a worker with other calls or with sessions' memory gets no signal.
func (r *running) stack(ctx context.Context) []errdefs.Frame {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.w.stackWait)
	call := r.call.Describe()
	var dumped []errdefs.Frame
	var dumping sync.WaitGroup
	dumping.Go(func() {
		if r.w.usesMemory.Load() || !r.w.awaitChances(ctx) {
			return
		}
		if r.isAlone() && !r.w.usesMemory.Load() { // It may have opened a memory during the wait.
			const alone = true
			dumped = stacks.OfTool(r.w.dumpStacks(ctx), call.Tool, alone)
			cancel()
		}
	})
	told, _ := r.w.askStacks(ctx, call.Call, 0) // the caller gets the call's error, not the error of askStacks
	cancel()
	dumping.Wait()
	if len(told) > 0 {
		return stacks.Trim(told[0].Frames)
	}
	return dumped
}

// awaitChances reports whether the worker has had its chances to answer before ctx ends. Time in which it
// only waits for a CPU is no chance, and a stall of the host, however long, is at most one.
func (w *worker) awaitChances(ctx context.Context) bool {
	id := proc.ID{PID: w.desc.Process.PID, Start: w.desc.Process.StartTime}
	for had := 0; had < chances; {
		before := proc.CPUSeconds(id)
		if !sleep.For(ctx, chanceTime) {
			return false
		}
		if proc.CPUSeconds(id) > before || !wantsCPU(id.PID) {
			had++
		}
	}
	return ctx.Err() == nil
}

// noteTool notes from the name of a tool, the worker's or the host's, that the worker may have sessions' memory.
func (w *worker) noteTool(name string) {
	if strings.HasPrefix(name, checkpoint.ToolPrefix) {
		w.usesMemory.Store(true)
	}
}

// lastLines returns the last lines of the worker's log, without the stacks of a fatal error.
func (w *worker) lastLines(most int) []string {
	lines := w.proc.log.last()
	if report, before := w.fatalError(); report != nil {
		lines = slices.Concat(before, report[:1])
	}
	lines = lines[max(len(lines)-most, 0):]
	for i := range lines {
		lines[i] = strings.ToValidUTF8(lines[i], "?")
	}
	return lines
}

// noteHang keeps the stacks of a worker that is about to be killed.
func (w *worker) noteHang() {
	ctx, cancel := context.WithTimeout(context.Background(), w.stackWait)
	defer cancel()
	w.RSS() // refreshes w.memory
	all := w.dumpStacks(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastStacks = all
}

func (w *worker) stacksAtEnd() []driver.Stack {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lastStacks
}

// reportCrash writes the report of a worker that has ended without being asked to.
func (w *worker) reportCrash(at time.Time) {
	e := errdefs.Of(w.Err())
	if e == nil || w.crashDir == "" {
		return
	}
	busyStacks := slices.DeleteFunc(slices.Clone(w.stacksAtEnd()), stacks.IsIdle)
	r := crashes.Report{
		At: at, Worker: string(w.id), Pool: w.pool, PID: w.desc.Process.PID, Reason: string(e.Reason), Message: e.Message,
		Exit: e.Exit.String(), Memory: w.memory.Load(), Log: w.lastLines(tailLines), Stacks: busyStacks,
	}
	for _, c := range w.lane.OpenCalls() {
		r.Calls = append(r.Calls, crashes.Call{ID: c.Call, Tool: c.Tool, Session: c.Session, ArgumentBytes: c.Size, Seconds: at.Sub(c.Began).Seconds()})
	}
	if err := crashes.Write(w.crashDir, r); err != nil {
		w.logger.Warn("the report of the worker's crash can't be written", "err", err)
	}
}
