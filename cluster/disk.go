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

// disk is a node's files, checked and open:
//
//	node.json         the identity
//	raft.db           Raft's log, term and vote
//	raft.tail         the log's newest entries, while the node runs and after a crash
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
	raised    bool               // the generation was raised now

	mu       sync.Mutex // guards all below, once Raft runs
	identity identity
}

// logStore is where Raft keeps its log, its term and its vote.
type logStore interface {
	raft.LogStore
	raft.StableStore
}

// openDisk opens the files in dir, and mends what the sole member of a cluster can mend:
//
//	raft.db torn, with a hole, or beginning     generation raised, log set aside: the registry is
//	after the newest good snapshot ends         what that snapshot holds, or empty
//	raft.tail damaged, or missing after a crash the same
//	raft.db missing or empty beside node.json   the same, with nothing to set aside
//	raft.db ends before the snapshot does       its entries are dropped: the snapshot has them
//	newest snapshot damaged                     set aside: the one before and the log give the same
//	snapshot never finished                     removed
//
// Damage that reaches the last record of raft.tail looks like an append that a power cut has torn, and goes unnoticed.
//
// These are errors, and nothing is touched: a snapshot or an entry of a newer program; a
// lost log of a member among several (see memberLost); a node.json that is unreadable, or
// gone beside a log, since an id or a generation is never guessed. Entries since the last
// snapshot stay in the log that was set aside; nothing reads them.
func openDisk(dir string, log hclog.Logger, fail func(error)) (*disk, error) {
	d := &disk{dir: dir, log: log, fail: fail, health: diskHealth{changed: make(chan struct{}, 1)}}
	known, err := d.openIdentity()
	if err != nil {
		return nil, err
	}
	damage, err := d.openLog()
	if err != nil {
		return nil, err
	}
	if err := d.openSnapshots(); err != nil {
		return nil, firstOf(err, d.close())
	}
	if err := d.mendLog(damage, known); err != nil {
		return nil, firstOf(err, d.close())
	}
	d.logs = d.bolt
	return d, nil
}

func (d *disk) close() error {
	if d.bolt == nil {
		return nil
	}
	open := d.bolt
	d.bolt = nil
	return open.close()
}

// openIdentity reads the node's identity, or makes it. known is true if the node had an identity
// before, and so must have a log too.
func (d *disk) openIdentity() (known bool, err error) {
	if err := d.makeDir(); err != nil {
		return false, err
	}
	if d.identity, known, err = readIdentity(d.dir); err != nil {
		return false, err
	}
	if known && d.identity.Ahead {
		d.identity.Ahead = false
		return false, d.identity.write(d.dir)
	}
	if known {
		return true, nil
	}
	if _, err := os.Lstat(d.path(logFile)); err == nil {
		e := errdefs.New(errdefs.Internal, "%s is gone, but %s is there", d.path(identityFile), logFile)
		e.Hint = "bring it back from a copy, or move the whole directory away to begin anew"
		return false, e
	}
	d.identity = identity{ID: newUUID()}
	return false, d.identity.write(d.dir)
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

// raiseGeneration begins a new generation of epochs, at most once for each opening of the disk. The
// new generation is durable when raiseGeneration returns.
func (d *disk) raiseGeneration() error {
	if d.raised {
		return nil
	}
	d.identity.Generation = max(d.identity.Generation, d.snapshotGeneration()) + 1
	if err := d.identity.write(d.dir); err != nil {
		return err
	}
	d.raised = true
	return nil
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

// memberLost refuses to go on without a log that other nodes count on: a vote that was given and
// forgotten could be given twice.
func (d *disk) memberLost(damage error) error {
	e := errdefs.Wrap(errdefs.Internal, damage, "%s is lost, and this node is a member of cluster %s", d.path(logFile), d.identity.Cluster)
	e.Hint = "nothing is lost that the cluster acknowledged: move the directory away, let the host join as a new node, and remove node " + d.identity.ID
	return e
}

func (d *disk) setAside(what, to string, why error) {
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
