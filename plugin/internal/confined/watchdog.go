package confined

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/plugin/proc"
)

// idleShare is the part of the elapsed time that a worker may use for free. An idle worker answers probes, and
// would otherwise reach its limit after some days without a call.
const idleShare = 0.02

// maxSockets bounds the folder of a worker's sockets, which lies in the host's run folder.
const maxSockets = 1 << 20

// Watchdog holds the processes of one worker to their totals. Without root the kernel limits only each process by
// itself, so the watchdog looks several times a second, and a total can be exceeded between two looks.
type Watchdog struct {
	Worker  proc.ID
	Census  *Census
	Private string // the worker's private folder
	Sockets string // the folder of its sockets, where it can add names for them
	Totals  Totals

	hasNewCall atomic.Bool

	// Only Run uses the fields below.
	lookedAt   time.Time
	cpu        time.Duration // of all processes, at lookedAt
	spent      time.Duration // since the last call began
	measureAt  time.Time     // the earliest time for the next look at memory and files
	hasChanged bool          // a process has run since that look
}

// NoteCall says that a call begins, which gets the whole of Totals.CPU.
func (w *Watchdog) NoteCall() { w.hasNewCall.Store(true) }

// Run returns the limit that the worker has exceeded, or nil when ctx ends.
func (w *Watchdog) Run(ctx context.Context) error {
	for sleep.For(ctx, minPause); ctx.Err() == nil; {
		t := w.Census.table()
		if err := w.look(t.membersOf(w.Worker)); err != nil {
			return err
		}
		sleep.For(ctx, time.Until(t.expires))
	}
	return nil
}

func (w *Watchdog) look(members []proc.Stat) error {
	if err := w.checkTasks(members); err != nil {
		return err
	}
	if err := w.checkCPU(members); err != nil {
		return err
	}
	began := time.Now()
	if !w.hasChanged || began.Before(w.measureAt) {
		return nil
	}
	w.hasChanged = false
	defer func() { w.measureAt = time.Now().Add(pauseAfter(time.Since(began)) - minPause) }()
	if err := w.checkMemory(members); err != nil {
		return err
	}
	return w.checkFiles(members)
}

func (w *Watchdog) checkTasks(members []proc.Stat) error {
	tasks := 0
	for _, m := range members {
		tasks += m.Threads
	}
	if w.Totals.Tasks > 0 && tasks > w.Totals.Tasks {
		return fmt.Errorf("its sandbox had %d processes and threads, more than limit_processes allows", tasks)
	}
	return nil
}

func (w *Watchdog) checkCPU(members []proc.Stat) error {
	var cpu time.Duration
	for _, m := range members {
		cpu += time.Duration(proc.CPUSeconds(m.ID) * float64(time.Second))
	}
	now := time.Now()
	isFirst, hasNewCall := w.lookedAt.IsZero(), w.hasNewCall.Swap(false)
	if isFirst || hasNewCall {
		w.spent = 0
	} else {
		used := max(cpu-w.cpu, 0) // the sum falls when the shim reaps an orphan
		free := time.Duration(idleShare * float64(now.Sub(w.lookedAt)))
		w.spent = max(w.spent+used-free, 0)
	}
	w.hasChanged = w.hasChanged || hasNewCall || cpu != w.cpu
	w.cpu, w.lookedAt = cpu, now
	if w.Totals.CPU > 0 && w.spent > w.Totals.CPU {
		return fmt.Errorf("its sandbox has used %s of CPU time since its last call began, more than sandbox_cpu_time allows", w.spent.Round(minPause))
	}
	return nil
}

func (w *Watchdog) checkMemory(members []proc.Stat) error {
	var resident, own int64
	for _, m := range members {
		resident += int64(proc.ResidentBytes(m.PID)) //nolint:gosec // far below 2^63
	}
	if w.Totals.Memory == 0 || resident <= w.Totals.Memory {
		return nil
	}
	for _, m := range members { // This is slower, and counts a page that forks share only once.
		usage := fieldsOf(m.PID, "smaps_rollup")
		own += (number(usage["Pss_Anon"]) + number(usage["Pss_Shmem"])) << 10
	}
	if own > w.Totals.Memory {
		return fmt.Errorf("the processes of its sandbox had %d MiB together, more than limit_memory allows", own>>20)
	}
	return nil
}

func (w *Watchdog) checkFiles(members []proc.Stat) error {
	if size, _ := workerdir.Size(w.Sockets, maxSockets); size > maxSockets { // it can make no folder there
		return errors.New("it has filled the folder of its sockets")
	}
	if w.Totals.Files == 0 {
		return nil
	}
	size, err := workerdir.Size(w.Private, w.Totals.Files)
	if err != nil {
		return fmt.Errorf("its files can't be measured for sandbox_folder_size: %w", err)
	}
	if size+unlinkedBytes(members) > w.Totals.Files {
		return fmt.Errorf("its files had more than the %d MiB that sandbox_folder_size allows", w.Totals.Files>>20)
	}
	return nil
}
