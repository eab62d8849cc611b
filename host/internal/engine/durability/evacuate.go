package durability

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// restWait is how long the Keeper waits for the calls that use a dict, when the host or the dict's worker is stopping.
	restWait = 2 * time.Second
	// sealsAtOnce bounds how many dicts forEach works on in parallel, such as during a shutdown or under memory pressure.
	sealsAtOnce = 16
	// timeHint is the advice that is logged when a shutdown couldn't finish all checkpoints. The 30s in its text comes
	// from checkpoint.SealTime.
	timeHint = "they keep their earlier checkpoints; if the time was too short, raise shutdown_timeout above 30s"
)

// SealAll seals the memory of all sessions when the host stops. It blocks until that's done or ctx ends. The caller passes
// WorkerEnds if the workers stop too, instead of being taken over by a later host. onSealed is called after each success.
func (k *Keeper) SealAll(ctx context.Context, workers WorkerFate, onSealed func()) {
	err := forEach(unsavedFirst(k.openDicts()), func(d *dict) error {
		d.isEnding.Store(workers == WorkerEnds)
		s := d.session()
		turn := turnWait{s.ReserveTurn(), time.Now().Add(restWait)}
		if err := turn.take(ctx); err != nil {
			return err
		}
		defer s.PassUnused()
		if err := k.seal(ctx, s, nil, ""); err != nil {
			return err
		}
		onSealed()
		return nil
	})
	if err != nil {
		k.log.Error("the host stops without the last checkpoints of sessions", "error", err, "hint", timeHint)
	}
}

// Evacuate saves and unloads the memory of all sessions in a worker that gets no more calls and is about to be stopped.
func (k *Keeper) Evacuate(ctx context.Context, member *pool.Member) {
	k.moveBeforeEnd(ctx, member)
	if err := k.evacuate(ctx, func(d *dict) bool { return d.member == member }); err != nil {
		k.log.Error("a worker is stopped without the last checkpoints of sessions", "worker", member.ID(), "error", err)
	}
}

// EvacuateAll saves and unloads the memory of all sessions in several workers that are about to be stopped. The workers
// share the deadline of ctx.
func (k *Keeper) EvacuateAll(ctx context.Context, members map[*pool.Member]bool) {
	if err := k.evacuate(ctx, func(d *dict) bool { return members[d.member] }); err != nil {
		k.log.Error("workers are stopped without the last checkpoints of sessions", "error", err, "hint", timeHint)
	}
}

// EvacuateNeighbours saves and unloads the sessions on those of the given workers that can serve several sessions. It runs
// before the calls on those workers are cancelled, because a call that ignores the cancellation gets its worker killed,
// with all dicts in it. A session whose call keeps running is left for EvacuateAll.
func (k *Keeper) EvacuateNeighbours(ctx context.Context, members map[*pool.Member]bool) {
	sharesWorker := func(d *dict) bool { return members[d.member] && !d.hasOwnWorker() }
	_ = k.evacuate(ctx, sharesWorker) // EvacuateAll retries the failed sessions, and logs the errors.
}

func (k *Keeper) evacuate(ctx context.Context, leaves func(*dict) bool) error {
	here := slices.DeleteFunc(k.openDicts(), func(d *dict) bool { return !leaves(d) })
	for _, d := range here {
		d.isEnding.Store(true)
	}
	return forEach(unsavedFirst(here), func(d *dict) error {
		err := k.unloadAtRest(ctx, d)
		if err != nil && d.hasUnsavedCalls() && d.session().State().IsOpen {
			k.noteUnsaved(d)
		}
		return err
	})
}

// openDicts lists the dicts of the sessions that are open on this node.
func (k *Keeper) openDicts() []*dict {
	return slices.DeleteFunc(k.dicts(), func(d *dict) bool { return !d.session().State().IsOpen })
}

// unsavedFirst returns the dicts with those that have unsaved calls at the front, in case there isn't time to save all.
func unsavedFirst(dicts []*dict) []*dict {
	var unsaved, others []*dict
	for _, d := range dicts {
		if d.hasUnsavedCalls() {
			unsaved = append(unsaved, d)
		} else {
			others = append(others, d)
		}
	}
	return append(unsaved, others...)
}

// forEach runs work on each dict, up to sealsAtOnce in parallel. If any work fails, forEach returns an error that gives
// the number of failures and wraps the first of them.
func forEach(dicts []*dict, work func(*dict) error) error {
	var failures atomic.Int64
	var group errgroup.Group
	group.SetLimit(sealsAtOnce)
	for _, d := range dicts {
		group.Go(func() error {
			if err := work(d); err != nil {
				failures.Add(1)
				return fmt.Errorf("session %q: %w", d.id, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("%d of %d, such as %w", failures.Load(), len(dicts), err)
	}
	return nil
}

// unloadAtRest unloads a dict, after waiting up to restWait for the calls that still use it.
func (k *Keeper) unloadAtRest(ctx context.Context, d *dict) error {
	giveUp := time.Now().Add(restWait)
	return k.whenAtRest(ctx, d.session(), func(m *memory) error {
		switch {
		case m.dict.Load() != d:
			return nil
		case len(d.closeToCalls()) == 0:
			epoch := d.session().State().Record.Epoch
			err := m.unload(ctx, d)
			if m.isRebound(d, epoch, err) && time.Now().Before(giveUp) {
				return errInUse
			}
			return err
		case time.Now().After(giveUp):
			return errdefs.New(errdefs.WorkerBusy, "a call of the session still runs")
		}
		return errInUse
	})
}
