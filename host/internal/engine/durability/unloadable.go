package durability

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// unloadableWait is the timeout for noteUnloadable's write to the registry. The failed call gets its error only after that
// write, which can't succeed while the cluster has no majority.
const unloadableWait = 2 * time.Second

// isOfCheckpoint reports whether a load has failed because of the checkpoint or the adapter's code. Other errors mean
// that the load was cancelled, or that the session's home has changed.
func isOfCheckpoint(err error) bool {
	reasons := []errdefs.Reason{errdefs.Internal, errdefs.Protocol, errdefs.VersionMismatch, errdefs.Deadline}
	return errors.Is(err, errdefs.ErrToolFailed) || slices.Contains(reasons, errdefs.ReasonOf(err))
}

// noteUnloadable logs that a session's checkpoint can't be loaded, and marks the session's record, so that every node can
// show the problem. It does nothing if the record is already marked. The mark stays until a load succeeds.
func (k *Keeper) noteUnloadable(s Session, cause error) {
	ctx, cancel := context.WithTimeout(k.life, unloadableWait)
	defer cancel()
	m, err := k.lock(ctx, s.ID())
	if err != nil {
		return
	}
	defer m.unlock()
	row, err := m.rowFor(opening{session: s})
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

// awaitsNode reports whether all nodes that have a row's checkpoint are down. The session isn't marked as unloadable then:
// the store's own statistics count this case, and the session recovers when one of the nodes returns.
func (k *Keeper) awaitsNode(row checkpoint.Row) bool {
	return row.Owner != "" && len(row.Nodes) > 0 && !slices.ContainsFunc(row.Nodes, k.registry.Serves)
}

// UnloadableWarning says how many sessions can't be loaded, and what to do. text is empty if there are none.
func (s MemoryStats) UnloadableWarning() (text, hint string) {
	switch {
	case s.Unloadable == 1:
		text = "1 session has a checkpoint that can't be loaded, as of its last call"
	case s.Unloadable > 1:
		text = fmt.Sprintf("%d sessions have a checkpoint that can't be loaded, as of their last calls", s.Unloadable)
	}
	return text, "see TROUBLE in `snakepit sessions`, and the cause in the host's log; a session counts until a call or new code loads it, or it's closed"
}

// ChooseUnloadable makes the Trial retry a pool's unloadable checkpoints. The argument marked lists this node's sessions
// that are marked as unloadable, and the Trial loads all of those in pool. Each successful Load then clears its session's
// mark, so the Trial's worker must run the same code as the pool's current workers.
func (t *Trial) ChooseUnloadable(marked []checkpoint.Row, pool string) {
	t.sessions, t.endsMarks = nil, true
	for _, row := range marked {
		if row.Pool == pool {
			t.sessions = append(t.sessions, row.Session)
		}
	}
}

// noteLoadable clears the mark that noteUnloadable has put into a session's record.
func (k *Keeper) noteLoadable(ctx context.Context, id driver.SessionID) {
	s := k.sessions.Find(id)
	if s == nil {
		return
	}
	m, err := k.lock(ctx, id)
	if err != nil {
		return
	}
	defer m.unlock()
	row, err := m.rowFor(opening{session: s})
	if err != nil || !row.IsUnloadable() {
		return
	}
	next := row.Record
	next.Worker = ""
	if err := m.write(ctx, row, next); err != nil {
		k.log.Warn("a session counts as unloadable until its next call, although its checkpoint loads", "session", id, "error", err)
	}
}
