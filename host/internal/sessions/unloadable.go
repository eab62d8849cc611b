package sessions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// unloadableWait bounds the write of noteUnloadable. The call's error waits for it, also without a majority.
const unloadableWait = 2 * time.Second

// isOfCheckpoint reports whether a load has failed for its checkpoint or the adapter's code. Any other load was
// cut short, or has met a change of the session's home.
func isOfCheckpoint(err error) bool {
	reasons := []errdefs.Reason{errdefs.Internal, errdefs.Protocol, errdefs.VersionMismatch, errdefs.Deadline}
	return errors.Is(err, errdefs.ErrToolFailed) || slices.Contains(reasons, errdefs.ReasonOf(err))
}

// noteUnloadable logs that a session's checkpoint can't be loaded, and records it, so that each node can show it. It
// does both once, until the session has woken.
func (k *Keeper) noteUnloadable(s *Entry, cause error) {
	ctx, cancel := context.WithTimeout(k.life, unloadableWait)
	defer cancel()
	m, err := k.lock(ctx, s.ID())
	if err != nil {
		return
	}
	defer m.unlock()
	row, err := m.rowFor(opening{entry: s})
	if err != nil || m.dict.Load() != nil || row.Manifest.IsZero() || row.IsUnloadable() || k.awaitsNode(row) {
		return
	}
	k.log.Error("a session's checkpoint can't be loaded, so its calls fail", "session", s.ID(), "pool", row.Pool, "error", cause)
	next := row.Record
	next.Worker = checkpoint.NoWorker
	if err := m.write(ctx, row, next); err != nil {
		k.log.Warn("a failed load of a session's memory isn't recorded", "session", s.ID(), "error", err)
	}
}

// awaitsNode reports whether no node that is up has a row's checkpoint. The store counts such sessions, and their
// trouble ends when a node returns.
func (k *Keeper) awaitsNode(row checkpoint.Row) bool {
	nodes := k.lifecycle.can.Nodes
	return row.Owner != "" && nodes != nil && len(row.Nodes) > 0 && !slices.ContainsFunc(row.Nodes, nodes.Serves)
}

// UnloadableWarning says how many sessions can't be loaded, and what to do. text is empty if there are none.
func (s MemoryStats) UnloadableWarning() (text, hint string) {
	switch {
	case s.Unloadable == 1:
		text = "1 session has a checkpoint that can't be loaded, as of its last call"
	case s.Unloadable > 1:
		text = fmt.Sprintf("%d sessions have a checkpoint that can't be loaded, as of their last calls", s.Unloadable)
	}
	return text, "see TROUBLE in `snakepit sessions`, and the cause in the host's log; a session counts until a call loads it, its pool is reloaded, or it's closed"
}

// ForgetUnloadable ends the marks of a pool's sessions, since the pool has new code. A load that fails again marks
// its session again. ForgetUnloadable doesn't block, and its work outlasts ctx.
func (k *Keeper) ForgetUnloadable(ctx context.Context, pool string) {
	if k.records == nil || k.store == nil {
		return
	}
	marked := slices.DeleteFunc(k.records.Rows(), func(r checkpoint.Row) bool { return r.Pool != pool || !r.IsUnloadable() })
	if len(marked) == 0 {
		return
	}
	k.lifecycle.life.Background(func() {
		ctx, cancel := k.lifecycle.life.UntilStopping(context.WithoutCancel(ctx))
		defer cancel()
		for _, row := range marked {
			for k.unmark(ctx, row) != nil { // The node may lack a majority.
				if !k.lifecycle.life.Sleep(ctx, unloadableWait) {
					return
				}
			}
		}
	})
}

// unmark ends the mark that a row has, unless the session has changed since, or no code can load its checkpoint.
func (k *Keeper) unmark(ctx context.Context, marked checkpoint.Row) error {
	s := k.lifecycle.Find(marked.Session)
	if s == nil || !s.State().Open() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, unloadableWait)
	defer cancel()
	m, err := k.lock(ctx, s.ID())
	if err != nil {
		return err
	}
	defer m.unlock()
	row, err := m.rowFor(opening{entry: s})
	if err != nil || !row.IsUnloadable() || row.Manifest != marked.Manifest || k.isNowhere(row) {
		return nil
	}
	next := row.Record
	next.Worker = ""
	return m.write(ctx, row, next)
}

// isNowhere reports whether the store has found a row's checkpoint damaged or missing on all nodes.
func (k *Keeper) isNowhere(row checkpoint.Row) bool {
	if row.Owner == "" {
		return !k.store.Has(row.Manifest)
	}
	return slices.Contains(row.Nodes, checkpoint.NoNode)
}
