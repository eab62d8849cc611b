package cluster

import (
	"errors"

	"github.com/hashicorp/raft"
)

const (
	// minLogBytes is how many bytes the log may take, at least, before a snapshot shortens it.
	minLogBytes = 8 << 20
	// keepEntries is how many entries a snapshot leaves in the log, at most.
	keepEntries = 8192
)

// compactLog has Raft take a snapshot whenever the bytes written since the last snapshot reach that
// snapshot's size, and at least minLogBytes. The same number of bytes stays in the log, for nodes that
// are behind. A node that needs more is sent the snapshot, which is shorter. So the log takes twice
// what is stored, whatever was written, and snapshots at most double what is written.
//
// Raft itself takes a snapshot after 512 entries, when 30 to 60 s have passed.
func (n *Node) compactLog() {
	select {
	case <-n.ready: // until the node is ready, a snapshot would have nothing to hold
	case <-n.ending:
		return
	}
	for {
		select {
		case <-n.disk.size.grown:
		case <-n.ending:
			return
		}
		if err := n.compactOnce(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) && !errors.Is(err, raft.ErrRaftShutdown) {
			n.log.Debug("the log isn't shortened yet", "error", err)
		}
	}
}

// compactOnce tells Raft how many entries to leave in the log, and takes a snapshot if a snapshot is
// due.
func (n *Node) compactOnce() error {
	n.disk.compaction.Lock()
	defer n.disk.compaction.Unlock()
	first, err := n.disk.watchdog.FirstIndex()
	if err != nil {
		return err
	}
	snapshots, err := n.disk.snapshots.List()
	if err != nil {
		return err
	}
	newest := &raft.SnapshotMeta{}
	if len(snapshots) > 0 {
		newest = snapshots[0]
	}
	limit := max(minLogBytes, uint64(max(newest.Size, 0)))
	size := n.disk.size
	size.forget(first)
	if err := n.keepInLog(size.lastEntries(limit, n.raft.LastIndex(), keepEntries)); err != nil {
		return err
	}
	if size.after(newest.Index) < limit {
		return nil
	}
	return n.raft.Snapshot().Error()
}

// keepInLog sets how many entries the next snapshots leave in the log.
func (n *Node) keepInLog(entries uint64) error {
	cfg := n.raft.ReloadableConfig()
	if cfg.TrailingLogs == entries {
		return nil
	}
	cfg.TrailingLogs = entries
	return n.raft.ReloadConfig(cfg)
}
