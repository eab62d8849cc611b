package sessions

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// minLastSaves is the least time that the hooks of an upgrade get, even if calls have used up the upgrade's time.
const minLastSaves = 10 * time.Second

// EndingWorkers lists the workers that the next host won't keep: draining workers, and those of the pools that it
// replaces.
func (l *Lifecycle) EndingWorkers() []poolstatus.Worker {
	return l.workersEndingWith(l.life.IsOutdated)
}

// workersEndingWith is EndingWorkers for the pools that isOutdated picks.
func (l *Lifecycle) workersEndingWith(isOutdated func(pool string) bool) []poolstatus.Worker {
	goesOn := func(w poolstatus.Worker) bool { return w.State != poolstatus.WorkerDraining && !isOutdated(w.Pool) }
	return slices.DeleteFunc(l.pools.Workers(""), goesOn)
}

// EmptyEndingWorkers takes the sessions and their memory out of the EndingWorkers. Only its first call does that work. It
// begins by closing the pools that the next host replaces, so that no call changes a session after the session's save
// hook.
func (l *Lifecycle) EmptyEndingWorkers(ctx context.Context) {
	l.emptying.Do(func() {
		defer close(l.emptied)
		for _, p := range l.pools.All() {
			if l.life.IsOutdated(p.Name()) {
				p.Close()
			}
		}
		ending := l.EndingWorkers()
		l.cutOverdueCalls(ctx)
		l.emptyHomes(ctx, ending, max(l.life.UntilOverdue(), minLastSaves))
		l.Evacuate(ctx, ending)
	})
}

// HasWorkersToEmpty reports whether EmptyEndingWorkers still has anything to do.
func (l *Lifecycle) HasWorkersToEmpty() bool {
	return !pool.IsDone(l.emptied) && len(l.EndingWorkers()) > 0
}

// emptyHomes takes the sessions off the given workers, and logs how many sessions remain on each worker after timeout.
func (l *Lifecycle) emptyHomes(ctx context.Context, workers []poolstatus.Worker, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var homes sync.WaitGroup
	defer homes.Wait()
	for m := range l.membersOf(workers) {
		if !takesPartInMoves(m) {
			continue
		}
		homes.Go(func() {
			ctx, giveUp := context.WithCancel(ctx)
			defer giveUp()
			homes.Go(func() { l.awaitOnlyStuck(ctx, m); giveUp() })
			l.EmptyHome(ctx, m)
			l.reportUnsaved(ctx, m)
		})
	}
}

// reportUnsaved logs how many sessions are still on a worker that is about to end, and records that their hooks were
// missed.
func (l *Lifecycle) reportUnsaved(ctx context.Context, m *pool.Member) {
	left := l.AtHome(m)
	if len(left) == 0 {
		return
	}
	l.log.Error("sessions go on under the next process without what their worker holds of them", "sessions", len(left), "worker", m.ID(),
		"hint", "raise upgrade_wait if the worker's calls or hooks need longer; a strict session needs on_session_restore")
	l.noteSkippedHooks(m)
	l.markUnsaved(ctx, l.withHookData(m)...)
}

// TakeDeparted loads the data from the previous host's ExportDeparted. It must be called before Start.
func (l *Lifecycle) TakeDeparted(data []byte) {
	if len(data) == 0 {
		return
	}
	homeless, err := l.ImportDeparted(data)
	l.homeless = homeless
	if err != nil {
		l.log.Error("the sessions of replaced workers go on without what they have saved under the last process", "error", err)
	}
}

// restoreDeparted finds homes for the sessions that the previous host took off their workers, so that a crash of this host
// doesn't lose their saved bytes. It runs until ctx ends.
func (l *Lifecycle) restoreDeparted(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	restoring := make(places, MovesAtOnce)
	for l.homeless != nil && restoring.enter(ctx) {
		select {
		case s := <-l.homeless:
			all.Go(func() {
				defer restoring.leave()
				if s.Pool().AwaitWorkers(ctx, 0) == nil && l.life.Phase() == lifetime.Serving && s.NeedsHome() {
					l.findHome(ctx, s)
				}
			})
		case <-ctx.Done():
		}
	}
}
