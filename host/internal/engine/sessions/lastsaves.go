package sessions

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// A session that can't stay in its worker loses its data if its save hook exceeds a limit, so the hook gets at least these.
const (
	lastSaveTimeout = time.Minute
	maxLastSaved    = 64 << 20
)

// withSaveTime returns the context of a save hook under some rules. Only a stop with timeForSaves gives more than SaveTimeout.
// Elsewhere a hook that hangs would use up the time of the other sessions. In such a stop the hook also outlasts ctx: a hook
// that doesn't stop when it's cancelled gets its worker killed, with the data of all its sessions.
func (l *Lifecycle) withSaveTime(ctx context.Context, r rules) (context.Context, context.CancelFunc) {
	left := l.timeForSaves()
	if !r.isLastChance() || !r.stores || left == 0 {
		return context.WithTimeout(ctx, l.cfg.SaveTimeout)
	}
	return context.WithTimeout(context.WithoutCancel(ctx), max(l.cfg.SaveTimeout, min(lastSaveTimeout, left)))
}

// maxSaved returns how many bytes a save hook may return under some rules.
func (l *Lifecycle) maxSaved(r rules) int {
	if !r.isLastChance() || l.cfg.MaxSaved <= 0 {
		return l.cfg.MaxSaved
	}
	return max(l.cfg.MaxSaved, maxLastSaved)
}

func (r rules) isLastChance() bool { return r.save == saveMayFail || r.save == saveLastRequired }

// NoteStop says that the host has been asked to stop. Config.SaveWait counts from now on.
func (l *Lifecycle) NoteStop() { l.stopAsked.Store(new(time.Now())) }

// timeForSaves returns what is left of Config.SaveWait.
func (l *Lifecycle) timeForSaves() time.Duration {
	if asked := l.stopAsked.Load(); asked != nil {
		return max(l.cfg.SaveWait-time.Since(*asked), 0)
	}
	return l.cfg.SaveWait
}

// saveAhead runs the save hooks of workers that are about to end, within timeForSaves, so that those hooks don't use up the
// stop hooks' time. It leaves out the sessions that are in a call, and the workers that have no free slot.
func (l *Lifecycle) saveAhead(ctx context.Context, workers []poolstatus.Worker) {
	wait := l.timeForSaves()
	if wait == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	const notice = "workers stop when on_session_save has run for their sessions; a second signal or `snakepit stop --force` cuts that off"
	defer time.AfterFunc(l.cfg.ShutdownTimeout, func() { l.log.Error(notice, "at_most", wait.Round(time.Second)) }).Stop()
	l.atSavingHomes(workers, func(m *pool.Member) {
		canStore := true // After a failure, each further checkpoint might take as long, so they are left to SealMemory.
		for _, s := range l.AtHome(m) {
			if err := l.saveForStop(ctx, s, m); err != nil && !errors.Is(err, errTooBusy) {
				return
			}
			canStore = canStore && l.storeSaved(ctx, s) == nil
		}
	})
}

// storeSaved stores what a session's save hook has given, so that it outlives a stop that is cut off.
func (l *Lifecycle) storeSaved(ctx context.Context, s *Entry) error {
	ctx, cancel := l.withSealTime(ctx)
	defer cancel()
	return l.Memory.StoreSaved(ctx, s.Durable())
}

// saveTheRest runs the save hooks that EndResources has left out, because the session was in a call or the time was
// over. It repeats the hook for a session that has had a call since. Beyond timeForSaves the hooks get half of the last
// checkpoints' time.
func (l *Lifecycle) saveTheRest(ctx context.Context, workers []poolstatus.Worker) {
	l.expectSaves(workers) // A call may have opened or restored a session since EndResources.
	ctx, cancel := context.WithTimeout(ctx, l.timeForSaves()+checkpoint.SealTime(l.cfg.ShutdownTimeout)/2)
	defer cancel()
	l.atSavingHomes(workers, func(m *pool.Member) {
		for _, s := range l.AtHome(m) {
			if err := l.saveForStop(ctx, s, m); err != nil {
				l.logStateLost(s.id, m.ID(), err)
				l.Memory.NoteLastHook(s.Durable(), durability.HookMissed)
			}
		}
	})
}

// atSavingHomes runs save for all workers with a save hook at once, and waits for that.
func (l *Lifecycle) atSavingHomes(workers []poolstatus.Worker, save func(*pool.Member)) {
	var homes sync.WaitGroup
	defer homes.Wait()
	for m := range l.membersOf(workers) {
		if m.Pool().Hooked(m, driver.HookSave) {
			homes.Go(func() { save(m) })
		}
	}
}

// saveForStop runs a session's save hook unless that has run, and gives its result to the last checkpoint. An error says
// that the hook hasn't begun.
func (l *Lifecycle) saveForStop(ctx context.Context, s *Entry, home *pool.Member) error {
	if s.hasSavedForStop() || l.Owns(s.State().Record) != nil {
		return nil
	}
	if err := l.takeTurn(ctx, s, ForStop.turn); err != nil {
		return err
	}
	defer s.PassUnused()
	d := departure{lifecycle: l, rules: ForStop.rules(), session: s, home: home, skipsEndHook: true, isAfterClose: true}
	d.rules.wait = waitBriefly
	v, err := d.run(ctx)
	if v == departed && d.saves {
		d.keepForLastCheckpoint(ctx)
	}
	return err
}

// hasSavedForStop reports whether the save hook has run for a stop, and no call has begun since.
func (s *Entry) hasSavedForStop() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isSavedForStop
}

func (s *Entry) noteSavedForStop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isSavedForStop = true
}
