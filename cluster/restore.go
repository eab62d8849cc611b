package cluster

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restoredTerm is the term of a restored snapshot.
const restoredTerm = 1

// Restored says what came of a backup.
type Restored struct {
	Node       string // the id of the node whose directory it is now
	Cluster    string // the new cluster's id
	Generation uint64 // its epochs are greater than any epoch of a lower generation
	From       string // the id of the cluster that was backed up
	Sessions   int
	// WithoutMemory counts the sessions that had a checkpoint which the backup lacks.
	WithoutMemory int
	// HadNodes says that the backup is of a cluster, and not of a single host.
	HadNodes bool
}

// Restore makes the directory of a node that is a cluster of its own, with the sessions and
// all else that a backup has. The directory must be empty, or not be there; it's made whole
// or not at all. The cluster has a new id, so that no node of the old cluster takes it for
// its own. It has no nodes, no processes, and no owners: the sessions are given to the
// nodes that come, and begin with their state. A session's memory is empty, and its next
// call is told. A backup that includes memory needs [RestoreWith]. A backup's stored jobs are passed
// over; Restore of host/assembly puts them back.
//
// The new cluster's epochs are greater than any epoch in the backup, and than any epoch of the
// generation past. If the cluster was restored or recovered since the backup, or its log was lost,
// Overview.Generation has shown a higher generation than the backup's. Pass that generation as past.
//
// Errors: invalid_arguments for what isn't a whole backup; version_mismatch when a newer
// program wrote it; conflict when the directory has something in it; disk_full;
// invalid_config for a directory that can't be made; internal.
func Restore(dir string, backup io.Reader, past uint64) (Restored, error) {
	return RestoreOver("", dir, backup, past)
}

// RestoreOver is [Restore] for a node that had a registry before, which is in the directory former
// now. The node keeps its id, since its certificate names it, and its epochs are greater than its
// former epochs. If no former identity can be read, the node gets a new id.
func RestoreOver(former, dir string, backup io.Reader, past uint64) (Restored, error) {
	return RestoreWith(former, dir, backup, past, nil)
}

// RestoreWith is [RestoreOver] that also takes a backup with memory, whose checkpoints go into store. That
// store must remove nothing until the node runs.
func RestoreWith(former, dir string, backup io.Reader, past uint64, store checkpoint.Archiver) (Restored, error) {
	dir = filepath.Clean(dir) // with a slash at its end it would be its own parent
	was := identity{ID: newUUID()}
	if former != "" {
		if id, known, err := readIdentity(former); err == nil && known {
			was = id
		}
	}
	past = max(past, was.Generation)
	b, err := readBackup(backup, math.MaxInt64)
	if err != nil {
		return Restored{}, err
	}
	s := b.snapshot
	if max(s.Generation(), past) >= fsm.MaxGeneration {
		return Restored{}, errdefs.New(errdefs.InvalidArguments, "generation %d is the last one", uint64(fsm.MaxGeneration))
	}
	memory, err := importMemory(context.Background(), b, store, withCheckpoints(s))
	if err != nil {
		return Restored{}, err
	}
	defer memory.release()
	id := identity{ID: was.ID, Generation: max(s.Generation(), past) + 1, Cluster: newUUID(), Ahead: true}
	hadNodes := s.HasNodes()
	lacking := beginAnew(s, id, memory)
	write := func(to string) error {
		if err := writeRestored(to, s, id); err != nil {
			return err
		}
		d, err := openDisk(to, hclog.NewNullLogger(), func(error) {}) // It begins a log without entries.
		if err != nil {
			return err
		}
		return d.close()
	}
	if err := writeAtomically(dir, write); err != nil {
		return Restored{}, openError(dir, err)
	}
	return Restored{
		Node: id.ID, Cluster: id.Cluster, Generation: id.Generation, From: b.header.Cluster, Sessions: s.Sessions(), WithoutMemory: lacking, HadNodes: hadNodes,
	}, nil
}

// beginAnew makes a backup's snapshot the registry of the cluster id, with the memory that was restored. It
// returns how many sessions have lost their checkpoint.
func beginAnew(s *fsm.Snapshot, id identity, memory restoredMemory) (lacking int) {
	kept := map[driver.SessionID]checkpoint.Record{}
	for _, session := range s.SessionIDs() {
		row := s.Session(session)
		if record := memory.recordOf(row); record != nil {
			kept[session] = *record
		} else if hasCheckpoint(row) {
			lacking++
		}
	}
	s.BeginAnew(id.Cluster, id.Generation)
	for session, record := range kept {
		row := *s.Session(session)
		row.Memory = tables.FromBackupWithMemory(record, checkpoint.Record{})
		s.ReplaceSession(session, &row)
	}
	return lacking
}

// writeRestored writes the files of a node that is the only voter. The node finds its own
// address when it starts.
func writeRestored(dir string, s *fsm.Snapshot, id identity) error {
	if err := os.Mkdir(filepath.Join(dir, snapshotsDir), 0o700); err != nil {
		return err
	}
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(dir, keepSnaps, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	meta := raft.SnapshotMeta{Index: s.Index(), Term: restoredTerm, Configuration: aloneConfiguration(id.ID), ConfigurationIndex: 1}
	if _, err := (summedSnapshots{snapshots, filepath.Join(dir, snapshotsDir)}).write(s, meta); err != nil {
		return err
	}
	return id.write(dir)
}

// writeAtomically has a directory written beside its place, and moves it there.
func writeAtomically(dir string, write func(to string) error) (err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(entries) > 0 {
		e := errdefs.New(errdefs.Conflict, "%s isn't empty: it has %s", dir, entries[0].Name())
		e.Hint = "restore into an empty directory, or move this one away"
		return e
	}
	parent := filepath.Dir(dir)
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return err
	}
	next, err := os.MkdirTemp(parent, "."+filepath.Base(dir)+".restoring-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(next) //nolint:errcheck // it isn't there any more when all went well
	if err := write(next); err != nil {
		return err
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Rename(next, dir); err != nil {
		return err
	}
	return files.SyncDir(parent)
}
