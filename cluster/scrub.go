package cluster

import (
	"context"
	"errors"
	"os"
	"runtime"
	"time"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// scrubTries bounds the compactions of one Scrub. A second one is needed if the leader has sent a snapshot meanwhile.
	scrubTries = 3
	// snapshotGap lies between two snapshots, which Raft names by their index and their millisecond.
	snapshotGap = 2 * time.Millisecond
)

// EraseSession removes what the registry remembers of the ended sessions with an id, such as that one has expired. The files keep
// those bytes until [Node.Scrub]. Errors: those of a write.
func (n *Node) EraseSession(ctx context.Context, id driver.SessionID) error {
	if err := validateSession(driver.Session{ID: id}); err != nil {
		return err
	}
	_, err := n.propose(ctx, fsm.EraseSession(id))
	return err
}

// ListRecords is List of [Node.Records], and never shows only a part of an entry's writes.
func (n *Node) ListRecords(table string) []replicated.Record { return n.machine.ListRecords(table) }

// Scrub blocks until this node's files have nothing that the registry had dropped before the call. It replaces both snapshots,
// cuts the log behind them, and writes zeros over the room that is free then. Each step leaves sound files. Files that were set
// aside stay. Errors: those of a write.
func (n *Node) Scrub(ctx context.Context) error {
	n.disk.compaction.Lock()
	defer n.disk.compaction.Unlock()
	if err := n.dropHistory(ctx); err != nil {
		return err
	}
	if n.disk.bolt == nil {
		return nil
	}
	if err := errors.Join(os.RemoveAll(n.disk.path(nextLogFile)), files.SyncDir(n.disk.path(snapshotsDir)), n.disk.bolt.wipe()); err != nil {
		return diskError("wipe", err)
	}
	return nil
}

// dropHistory leaves only snapshots and entries that are newer than its call.
func (n *Node) dropHistory(ctx context.Context) (err error) {
	for range scrubTries {
		// Raft keeps the log's last entry, so that must be a new one. This command changes nothing.
		if _, err := n.propose(ctx, fsm.RaiseGeneration(0)); err != nil {
			return err
		}
		if err = n.compactUpTo(ctx, n.machine.Index()); err == nil {
			return nil
		}
	}
	return errdefs.Wrap(errdefs.Internal, err, "compact the registry's log")
}

// compactUpTo cuts the log only at the last snapshot. The other nodes have usually got the entries before index by then.
func (n *Node) compactUpTo(ctx context.Context, index uint64) (err error) {
	usual := n.raft.ReloadableConfig().TrailingLogs
	defer func() { err = errors.Join(err, n.keepInLog(usual)) }()
	for range keepSnaps - 1 {
		if err := n.raft.Snapshot().Error(); err != nil {
			return err
		}
		sleep.For(ctx, snapshotGap)
	}
	if err := n.keepInLog(max(n.raft.LastIndex(), index) - index + 1); err != nil {
		return err
	}
	if err := n.raft.Snapshot().Error(); err != nil {
		return err
	}
	first, err := n.disk.watchdog.FirstIndex()
	if err == nil && first != 0 && first < index {
		return errors.New("its older entries are still there")
	}
	return err
}

// wipe writes zeros over the tail's void records and over bolt's free pages. New entries get in between its steps.
func (s *store) wipe() error {
	err := s.write(s.tail.wipe)
	for at := int64(0); err == nil; {
		err = s.write(func() (err error) {
			for s.bolt.Stats().OpenTxN > 0 { // A read takes microseconds, and may be on pages that are free by now.
				runtime.Gosched()
			}
			at, err = boltfile.WipeFree(s.file, at)
			return err
		})
		if at == 0 {
			break
		}
	}
	return err
}

// wipe moves the entries to bolt, and writes zeros over the file's records.
func (t *logTail) wipe() error {
	for range 2 { // After two writes, neither meta of bolt leads to the entries that were deleted.
		if err := t.restart(newTailMark()); err != nil {
			return err
		}
	}
	if _, err := t.file.file.WriteAt(make([]byte, tailRoom), 0); err != nil {
		return err
	}
	return t.file.sync(t.file.footer)
}
