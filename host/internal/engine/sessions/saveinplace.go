package sessions

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The functions of this file run the save hook of a session that stays in its worker.

// SaveForBackup stores what the save hook of a session of this node gives, and returns the record of that checkpoint.
// The session's next call replaces the checkpoint by one without those bytes. The record is zero if the session's last
// checkpoint has all that there is. SaveForBackup blocks until the deadline of ctx, or without one for call_timeout.
//
// Errors: worker_busy if calls have kept the hook from running, or a later try may succeed for another reason; those
// of the hook and of a checkpoint.
func (l *Lifecycle) SaveForBackup(ctx context.Context, id driver.SessionID) (checkpoint.Record, error) {
	s := l.Find(id)
	if s == nil || !l.mayHaveHookData(s) {
		return checkpoint.Record{}, nil
	}
	if err := l.life.Enter(lifetime.WhileServing); err != nil {
		return checkpoint.Record{}, err
	}
	defer l.life.Exit()
	ctx, cancel := l.WithCallTimeout(ctx)
	defer cancel()
	// Give up before the deadline, so that a backup on another node still learns the reason.
	deadline, _ := ctx.Deadline()
	ctx, cancelEarly := context.WithDeadline(ctx, deadline.Add(-min(time.Until(deadline)/10, time.Second)))
	defer cancelEarly()
	if err := l.takeBetweenCalls(ctx, s); err != nil {
		return checkpoint.Record{}, busyIfLate(err, "a long call of the session")
	}
	defer s.PassUnused()
	record, v, err := l.storeHookData(ctx, s)
	if v == noSlot {
		err = busyIfLate(err, "a long call in the session's worker")
	}
	return record, err
}

func (l *Lifecycle) mayHaveHookData(s *Entry) bool {
	return l.cfg.MaxSaved > 0 && (s.mayGiveSaved() || len(s.Saved()) > 0)
}

// busyIfLate turns the error of a wait that has timed out into worker_busy.
func busyIfLate(err error, obstacle string) error {
	if reason := errdefs.ReasonOf(err); reason != errdefs.Deadline && reason != errdefs.QueueTimeout {
		return err
	}
	return errdefs.New(errdefs.WorkerBusy, "%s has kept on_session_save from running within call_timeout; repeat the backup after that call", obstacle)
}

// takeBetweenCalls takes a session's turn exclusively. It waits in short attempts, so that one long call of a concurrent
// session doesn't hold up that session's other calls.
func (l *Lifecycle) takeBetweenCalls(ctx context.Context, s *Entry) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, homeSlotWait)
		err := l.takeTurn(attempt, s, turnNext)
		cancel()
		if err == nil || !s.State().Open() {
			return err
		}
		if !sleep.For(ctx, moveRetry) {
			return errdefs.Ended(ctx, "while on_session_save waited for a running call of the session")
		}
	}
}

// storeHookData is SaveForBackup for a caller that holds the session's turn exclusively. The verdict says how far the
// save hook has come.
func (l *Lifecycle) storeHookData(ctx context.Context, s *Entry) (checkpoint.Record, verdict, error) {
	if !l.mayHaveHookData(s) {
		return checkpoint.Record{}, nothingSaved, nil
	}
	d := departure{lifecycle: l, rules: toStoreInPlace, session: s, home: s.State().home, skipsEndHook: true}
	v, err := d.run(ctx)
	switch {
	case err != nil:
		return checkpoint.Record{}, v, errdefs.Wrap(errdefs.ReasonOf(err), err, "on_session_save has given no result")
	case len(d.saved) == 0:
		return checkpoint.Record{}, v, nil
	case !s.UsesMemory():
		return checkpoint.Record{}, v, errdefs.New(errdefs.WorkerBusy, "no worker can store what on_session_save has given now; try again")
	}
	record, err := l.Memory.SealWithSaved(ctx, s.Durable(), d.saved)
	return record, v, err
}

// CheckSaves runs the save hooks of the sessions whose workers an upgrade of some pools would end, and discards the
// results. It fails with conflict if a hook fails. It leaves out the sessions and workers that stay busy, and begins no
// hook after the time limit.
func (l *Lifecycle) CheckSaves(ctx context.Context, pools []string, limit time.Duration) error {
	if l.waivesSaves {
		return nil
	}
	end := time.Now().Add(limit)
	var homes errgroup.Group
	isOutdated := func(pool string) bool { return slices.Contains(pools, pool) }
	for m := range l.membersOf(l.workersEndingWith(isOutdated)) {
		homes.Go(func() error { return l.checkSavesAt(ctx, m, end) })
	}
	return homes.Wait()
}

func (l *Lifecycle) checkSavesAt(ctx context.Context, m *pool.Member, end time.Time) error {
	for _, s := range l.withHookData(m) {
		if ctx.Err() != nil || time.Now().After(end) {
			return ctx.Err()
		}
		switch v, err := l.trySave(ctx, s, m); v { //nolint:exhaustive // After the other verdicts the next session follows.
		case refused:
			const text = "the upgrade would lose what worker %s holds of session %q, whose on_session_save has failed; this host goes on"
			e := errdefs.Wrap(errdefs.Conflict, err, text, m.ID(), names.Cut(string(s.id)))
			e.Hint = "close the session, or give its data up with `snakepit upgrade --force`"
			return e
		case noSlot:
			return nil
		}
	}
	return nil
}

func (l *Lifecycle) trySave(ctx context.Context, s *Entry, home *pool.Member) (verdict, error) {
	waiting, cancel := context.WithTimeout(ctx, homeSlotWait)
	defer cancel()
	if err := l.takeTurn(waiting, s, turnNext); err != nil {
		return calledOff, err
	}
	defer s.PassUnused()
	d := departure{lifecycle: l, rules: toTryInPlace, session: s, home: home, skipsEndHook: true}
	return d.run(ctx)
}
