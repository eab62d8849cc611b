package cluster

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/recordwire"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// restoreWriters is how many sessions are restored at once. They share entries of the log, and
	// the writes of calls wait behind no more than these.
	restoreWriters = 32
	// restoreWait bounds the write of one session.
	restoreWait = 30 * time.Second
	// backupBytesPerSession and backupBytesBesides bound what a running node reads of a backup.
	backupBytesPerSession = 80 << 10
	backupBytesBesides    = 256 << 20
)

// RestoreSessions takes sessions with their state from a backup, while the cluster runs. Nodes, tokens,
// overrides and the sessions that the backup lacks stay as they are. The leader finds owners for
// restored sessions that weren't open. Each restored session gets an epoch above every epoch in the
// backup. A restored session's memory is empty, and its next call is told. A backup that includes memory
// needs [Node.RestoreSessionsWith].
//
// Nothing changes unless the backup is whole. After that each session is one write. After an error, the
// sessions that the counts report are restored, and perhaps also the sessions whose writes were under
// way. RestoreSessions blocks until all sessions are on disk; ctx bounds that wait.
//
// Errors: invalid_arguments for what isn't a whole backup; payload_too_large; session_not_found
// for an id that the backup lacks; session_quota; version_mismatch when a newer program wrote
// the backup, or a node runs an earlier one; those of a write.
func (n *Node) RestoreSessions(ctx context.Context, backup io.Reader, how driver.SessionRestore) (driver.RestoreCounts, error) {
	return n.RestoreSessionsWith(ctx, backup, how, nil)
}

// RestoreSessionsWith is [Node.RestoreSessions] that also takes a backup with memory. The checkpoints of the
// chosen sessions are in store before the first session is written. A further error is disk_full.
func (n *Node) RestoreSessionsWith(ctx context.Context, backup io.Reader, how driver.SessionRestore, store checkpoint.Archiver) (driver.RestoreCounts, error) {
	if err := n.check(ctx); err != nil {
		return driver.RestoreCounts{}, err
	}
	b, err := readBackup(backup, backupBytesBesides+int64(n.cfg.MaxSessions)*backupBytesPerSession)
	if err != nil {
		return driver.RestoreCounts{}, err
	}
	rows, err := chooseSessions(b.snapshot, how.Only)
	if err != nil {
		return driver.RestoreCounts{}, err
	}
	r := &sessionRestore{node: n, how: how, counts: driver.RestoreCounts{Total: uint64(len(rows))}}
	if err := r.importMemory(ctx, b, store, rows); err != nil {
		return driver.RestoreCounts{}, err
	}
	defer func() { r.releaseMemory(err) }()
	if err := n.exceedEpochsOf(ctx, b.snapshot); err != nil {
		return driver.RestoreCounts{}, err
	}
	err = r.run(ctx, rows)
	return r.counts, err
}

// chooseSessions returns the sessions of a backup whose ids are in only, or all sessions if only is
// empty.
func chooseSessions(s *fsm.Snapshot, only []driver.SessionID) ([]*fsm.Session, error) {
	ids := slices.Compact(slices.Sorted(slices.Values(only)))
	if len(ids) == 0 {
		ids = s.SessionIDs()
	}
	rows := make([]*fsm.Session, 0, len(ids))
	for _, id := range ids {
		row := s.Session(id)
		if row == nil {
			e := errdefs.New(errdefs.SessionNotFound, "the backup has no session %q", names.Cut(string(id)))
			e.Hint = "nothing was changed: check the id, or take a backup of another time"
			return nil, e
		}
		if err := validateSession(row.Session); err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// exceedEpochsOf begins a new generation of epochs for the backup of another cluster, whose fencing
// tokens may be ahead of this cluster's tokens.
func (n *Node) exceedEpochsOf(ctx context.Context, s *fsm.Snapshot) error {
	own := n.machine.Generation()
	sameHistory := s.Generation() == own && s.Cluster() == n.clusterID()
	if s.Generation() < own || sameHistory {
		return nil
	}
	if s.Generation() >= fsm.MaxGeneration {
		return errdefs.New(errdefs.InvalidArguments, "generation %d is the last one", uint64(fsm.MaxGeneration))
	}
	if err := n.disk.noteGeneration(s.Generation() + 1); err != nil {
		return openError(n.cfg.Dir, err)
	}
	raise := fsm.RaiseGeneration(s.Generation() + 1)
	raise.GetRaiseGeneration().LogIsWhole = true
	_, err := n.propose(ctx, raise)
	return err
}

// sessionRestore is one run of RestoreSessions.
type sessionRestore struct {
	node      *Node
	how       driver.SessionRestore
	memory    restoredMemory
	staysOpen map[driver.SessionID]bool // their checkpoints weren't stored, so they aren't written

	mu     sync.Mutex // guards counts, and orders the calls of OnSession
	counts driver.RestoreCounts
}

// importMemory stores the checkpoints of rows, but for those of open sessions that aren't to be replaced.
func (r *sessionRestore) importMemory(ctx context.Context, b *backup, store checkpoint.Archiver, rows []*fsm.Session) (err error) {
	r.staysOpen = map[driver.SessionID]bool{}
	if b.archive != nil && !r.how.Replace {
		if err := r.node.Consistent(ctx); err != nil {
			return err
		}
		for _, row := range rows {
			_, missing := r.node.machine.Session(row.ID)
			r.staysOpen[row.ID] = missing == nil
		}
	}
	wanted := slices.DeleteFunc(slices.Clone(rows), func(row *fsm.Session) bool { return r.staysOpen[row.ID] })
	r.memory, err = importMemory(ctx, b, store, wanted)
	return err
}

// releaseMemory ends the pins of the imported checkpoints, once run has returned runErr or wasn't called.
func (r *sessionRestore) releaseMemory(runErr error) {
	if errdefs.MayHaveRun(runErr) { // The write may still be made, and only its pin keeps the checkpoint until then.
		time.AfterFunc(r.node.timing.scale(restoreWait), r.memory.release)
		return
	}
	r.memory.release()
}

// run writes the sessions, and begins no further write after an error or the end of ctx. Writes that
// are under way go on, so that OnSession hears of them.
func (r *sessionRestore) run(ctx context.Context, rows []*fsm.Session) error {
	writers, going := errgroup.WithContext(ctx)
	writers.SetLimit(restoreWriters)
	for _, row := range rows {
		if going.Err() != nil {
			if err := writers.Wait(); err != nil {
				return err
			}
			return errdefs.Ended(ctx, "while sessions were restored")
		}
		writers.Go(func() error { return r.write(context.WithoutCancel(ctx), row) })
	}
	return writers.Wait()
}

func (r *sessionRestore) write(ctx context.Context, row *fsm.Session) error {
	written, err := r.propose(ctx, row)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var restored *driver.Session
	if written != nil {
		restored = new(r.node.callerCopy(written))
		r.counts.Restored++
		hasMemory := r.memory.recordOf(row) != nil && written.Pool == row.Pool // Another node's answer has no record.
		if hasCheckpoint(row) && !hasMemory {
			r.counts.WithoutMemory++
		}
	} else {
		r.counts.Kept++
	}
	if r.how.OnSession != nil {
		r.how.OnSession(restored, r.counts)
	}
	return nil
}

// propose returns the session as it's restored, or nil if it's open and stays as it is.
func (r *sessionRestore) propose(ctx context.Context, row *fsm.Session) (*fsm.Session, error) {
	if r.staysOpen[row.ID] {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.node.timing.scale(restoreWait))
	defer cancel()
	command := fsm.RestoreSession(row, r.node.cfg.MaxSessions, r.how.Replace)
	if record := r.memory.recordOf(row); record != nil {
		command.GetRestoreSession().Session.Memory = recordwire.Encode(record)
		command.GetRestoreSession().WithMemory = true
	}
	o, err := r.node.propose(ctx, command)
	if errdefs.ReasonOf(err) == errdefs.Exists {
		return nil, nil
	}
	return o.Session, err
}
