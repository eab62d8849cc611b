package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// keepSnaps is how many snapshots are kept.
const keepSnaps = 2

// diskFormat is the format of a node's files. Format 2 adds checksums and the tail's footer, all in places that
// programs of format 1 ignore. So a node writes it at once, and can still go back.
const diskFormat = 2

// disk is a node's files, checked and open:
//
//	node.json         the identity, and node.copy.json the same again
//	raft.db           Raft's log, term and vote
//	raft.tail         the log's newest entries, and a footer that says how far the log reaches
//	snapshots/        the registry at some index of the log, two of them
//	tokens.json       how old join tokens are; without it their day begins anew
//	*.torn*, *.bad    what was damaged and set aside
type disk struct {
	dir       string
	log       hclog.Logger
	fail      func(error) // called when the log can't be written or read any more
	health    diskHealth
	bolt      *store        // nil: in memory
	logs      logStore      // bolt, or a test's
	size      *logSize      // of the log, in bytes
	watchdog  *diskWatchdog // what Raft uses: logs, and how long they take
	inMemory  *identity     // stands in for the identity's file; nil: on disk
	snapshots raft.SnapshotStore
	newest    *raft.SnapshotMeta // nil: there is none
	aside     []string           // what was set aside now, for people
	isMended  bool               // a file was found damaged or missing now
	loss      logLoss            // what the registry has lost since the last start that became ready

	compaction sync.Mutex // held while the log is compacted or scrubbed

	mu       sync.Mutex // guards all below, once Raft runs
	identity identity
}

// logStore is where Raft keeps its log, its term and its vote.
type logStore interface {
	raft.LogStore
	raft.StableStore
}

// openDisk opens the files in dir, and mends them: see mendLog. A snapshot that was never finished is removed, and
// a damaged one is set aside.
//
// These are errors, and the log stays as it is: files of a newer program; a loss that needs the operator's
// consent; an identity of which both copies are lost, since an id or a generation is never guessed.
func openDisk(dir string, log hclog.Logger, fail func(error)) (*disk, error) {
	d := newDisk(dir, log, fail)
	return d, d.open(d.mendLog)
}

func newDisk(dir string, log hclog.Logger, fail func(error)) *disk {
	return &disk{dir: dir, log: log, fail: fail, health: diskHealth{changed: make(chan struct{}, 1)}}
}

// open calls mend if the log lacks entries that it has had.
func (d *disk) open(mend func(*logSurvey) error) (err error) {
	if err := d.openIdentity(); err != nil {
		return err
	}
	damage, err := d.openLog(d.identity.Ahead)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = d.close() // err says more
		}
	}()
	if err := d.openSnapshots(); err != nil {
		return err
	}
	s, err := d.surveyLog(damage)
	if err != nil {
		return err
	}
	d.isMended = d.isMended || s.damage() != nil
	if s.loss() != lostNothing {
		if err := mend(s); err != nil {
			return err
		}
	}
	if err := d.beginLog(s); err != nil {
		return err
	}
	d.logs, d.loss = d.bolt, d.identity.Loss
	return nil
}

func (d *disk) close() error {
	if d.bolt == nil {
		return nil
	}
	open := d.bolt
	d.bolt = nil
	return open.close()
}

// openIdentity reads the node's identity, or makes it.
func (d *disk) openIdentity() (err error) {
	if err := d.makeDir(); err != nil {
		return err
	}
	var known bool
	if d.identity, known, err = readIdentity(d.dir); err != nil {
		return err
	}
	if known {
		return d.identity.restoreCopies(d.dir)
	}
	if HasFiles(d.dir) {
		e := errdefs.New(errdefs.Internal, "%s is gone, but other files of the registry are there", d.path(identityFile))
		e.Hint = "bring it back from a copy, or move the whole directory away to begin anew"
		return e
	}
	d.identity = identity{ID: newUUID(), Ahead: true}
	return d.identity.write(d.dir)
}

// makeDir makes the directory, and checks whether it can be written: Raft's own error for an
// unwritable directory doesn't carry the cause.
func (d *disk) makeDir() error {
	if err := os.MkdirAll(d.dir, 0o700); err != nil {
		return err
	}
	return d.probe()
}

// probe fails when no file can be written.
func (d *disk) probe() error {
	if d.inMemory != nil {
		return nil
	}
	probe := d.path("probe")
	if err := os.WriteFile(probe, []byte{0}, 0o600); err != nil {
		return err
	}
	return os.Remove(probe)
}

// raiseGeneration begins a new generation of epochs, which is durable when raiseGeneration returns.
func (d *disk) raiseGeneration() error {
	past := d.snapshotGeneration()
	return d.change(func(id *identity) { id.Generation = max(id.Generation, past) + 1 })
}

// noteGeneration keeps a generation that is higher than the identity's generation. That happens when
// the identity came from an old copy.
func (d *disk) noteGeneration(generation uint64) error {
	return d.change(func(id *identity) { id.Generation = max(id.Generation, generation) })
}

// register records which start of the node a cluster has registered, and does what
// recordCluster does.
func (d *disk) register(cluster string, member bool, as start) error {
	return d.change(func(id *identity) {
		recordCluster(id, cluster, member)
		id.Start = as
	})
}

// asMember, as the parameter member of recordCluster, records that other nodes may count on the node's
// log.
const asMember = true

// recordCluster records which cluster the node belongs to. If member is true, it also records for good
// that other nodes may count on the node's log. The record is durable when recordCluster returns.
func (d *disk) recordCluster(cluster string, member bool) error {
	return d.change(func(id *identity) { recordCluster(id, cluster, member) })
}

func recordCluster(id *identity, cluster string, member bool) {
	id.Cluster = cmp.Or(cluster, id.Cluster)
	id.Member = id.Member || member
}

func (d *disk) change(do func(*identity)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.identity
	do(&next)
	if next == d.identity {
		return nil
	}
	if d.inMemory != nil {
		*d.inMemory = next
	} else if err := next.write(d.dir); err != nil {
		return err
	}
	d.identity = next
	return nil
}

// currentIdentity is the identity as it is now.
func (d *disk) currentIdentity() identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.identity
}

func (d *disk) setAside(what, to string, why error) {
	d.isMended = true
	d.aside = append(d.aside, fmt.Sprintf("%s is damaged and was moved to %s: %v", what, to, why))
	d.log.Error("file of the registry is damaged and was set aside", "file", what, "to", to, "error", why)
}

func (d *disk) path(name string) string { return filepath.Join(d.dir, name) }

// openError gives an error of openDisk its reason.
func openError(dir string, err error) error {
	var own *errdefs.Error
	switch {
	case errors.As(err, &own):
		return own
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return errdefs.Wrap(errdefs.DiskFull, err, "open the registry in %s", dir)
	case errors.Is(err, syscall.EROFS), errors.Is(err, os.ErrPermission), errors.Is(err, syscall.ENOTDIR):
		e := errdefs.Wrap(errdefs.InvalidConfig, err, "open the registry in %s", dir)
		e.Hint = "the host must be able to write there"
		return e
	}
	return errdefs.Wrap(errdefs.Internal, err, "open the registry in %s", dir)
}
