package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// closeWait is how long Close may spend on a last snapshot.
const closeWait = 5 * time.Second

// Node is this host's part of the cluster, or all of it. It implements
// driver.Registry, and with it driver.ProcessRegistry, driver.OwnerRegistry,
// driver.NodeRegistry, driver.StateRegistry and driver.ToolRegistry.
type Node struct {
	cfg        Config
	timing     timing
	log        hclog.Logger
	disk       *disk
	id         string
	machine    *fsm.Machine
	proposer   *proposer
	abstention *abstention
	groups     entryGroups
	claims     *claimRegistry
	raft       *raft.Raft
	trans      transport
	membership *membership // nil: no other node can reach this one
	began      uint64      // how many entries were applied before Open returned

	telling    sync.WaitGroup // tellOverrides, watchDisk, limitAbstention, claims.run and tokenAges.run
	compacting sync.WaitGroup // compactLog; Raft's shutdown ends a snapshot under way

	tokenAges *tokenAges    // nil: this host is no node of several
	ready     chan struct{} // closed when the node has caught up
	once      sync.Once
	ending    chan struct{} // closed when the node is to end
	cause     error         // why the node ends; written before ending is closed
	done      chan struct{} // closed when nothing of the node is left
}

var _ registry.Registry = (*Node)(nil)

// Open opens the registry in a directory, or makes a registry there, and returns once it has caught
// up: what was acknowledged before is there, and writes are taken. It blocks until then; ctx bounds
// that. The node lives until [Node.Close], or until it can't go on: see [Node.Done].
//
// A damaged file is set aside, and [Node.SetAside] and the log say which. A node gets lost entries from the other
// voters. A sole voter starts after a bad last append; if it has lost more, Open fails until [Recover] has run.
//
// With Config.Background a node of several doesn't wait: see [Node.Ready].
//
// Errors: invalid_config for a directory that can't be used; conflict when another
// process uses it; disk_full; version_mismatch when a newer program wrote it;
// deadline and cancelled; internal. Also wrong_cluster, node_removed, permission_denied,
// exists and invalid_arguments when the cluster doesn't let this node in.
func Open(ctx context.Context, cfg Config) (*Node, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	log := cfg.Logger.Named("cluster")
	pace, err := timingOf(cfg.Timing)
	if err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, timing: pace, log: log, ready: make(chan struct{}), ending: make(chan struct{}), done: make(chan struct{})}
	n.machine = fsm.New(cfg.MaxRules, n.fail)
	overridden := n.machine.WatchOverrides()
	n.proposer = newProposer(n.apply, n.checkRoom, n.ended)
	n.proposer.hold = n.timing.scale(holdWait)
	n.groups.pause = n.pauseRaft
	if n.disk, err = n.openDisk(); err != nil {
		n.cfg.Transport.close()
		return nil, openError(cfg.Dir, err)
	}
	n.id = n.disk.identity.ID
	n.abstention = newAbstention(n.disk.identity.Owed)
	n.disk.watchdog = newDiskWatchdog(&sizedLog{&cachedLog{logStore: n.disk.logs}, n.disk.size}, log, pace.scale(diskWait))
	n.disk.watchdog.health = &n.disk.health
	if cfg.Transport != nil {
		n.membership = newMembership(n)
		n.proposer.groupWait = maxGroupWait
		n.tokenAges = newTokenAges(n.tokenAgesPath(), n.membership.clock, log)
	}
	if err := n.startRaft(); err != nil {
		if n.trans != nil {
			_ = n.trans.Close() // Raft leaves its transport open when its start fails
		}
		n.cfg.Transport.close()
		return nil, openError(cfg.Dir, firstOf(n.failure(), err, n.disk.close()))
	}
	n.compacting.Go(n.compactLog)
	n.claims = newClaimRegistry(n)
	n.telling.Go(n.claims.run)
	var proposing, catching, running sync.WaitGroup
	if n.membership != nil {
		n.membership.start() //nolint:contextcheck // it lives until Close
	}
	if cfg.OnOverrides != nil {
		n.telling.Go(func() { n.tellOverrides(n.ready, overridden) })
	}
	if n.disk.currentIdentity().Owed.MayBeTorn {
		n.telling.Go(n.limitAbstention)
	}
	if n.tokenAges != nil {
		n.telling.Go(func() { n.tokenAges.run(n.ready, n.ending, n.machine.Tokens) })
	}
	if n.disk.bolt != nil {
		n.telling.Go(n.watchDisk)
	}
	proposing.Go(func() { n.proposer.run(n.ending) })
	later := cfg.Background && n.membership != nil && !n.isSoleMember()
	if later {
		catching.Go(n.catchUpLater)
	}
	bolt := n.disk.bolt
	running.Go(func() { n.run(&proposing, &catching) }) //nolint:contextcheck // it lives until Close, and Done waits for it
	if later {
		n.outlastDisk(bolt)
		return n, nil
	}
	if err := n.catchUp(ctx); err != nil {
		n.fail(err)
		<-n.done
		return nil, openError(cfg.Dir, n.cause)
	}
	n.outlastDisk(bolt)
	n.markReady()
	return n, nil
}

func (n *Node) openDisk() (*disk, error) {
	if n.cfg.openDisk != nil {
		return n.cfg.openDisk(), nil
	}
	return openDisk(n.cfg.Dir, n.log, n.fail)
}

// ID is the node's name among all nodes. It stays the same for as long as the
// directory's files do.
func (n *Node) ID() string { return n.id }

// SetAside says which damaged files Open set aside, and why, one sentence each.
func (n *Node) SetAside() []string { return slices.Clone(n.disk.aside) }

// HasLostLog reports whether this is the first start since [Recover] or [BeginAfterLoss] has accepted a loss in the log.
func (n *Node) HasLostLog() bool { return n.disk.loss == lostMore || n.HasLostAll() }

// HasLostAll reports whether this is the first start since [BeginAfterLoss].
func (n *Node) HasLostAll() bool { return n.disk.loss == lostAll }

// Done is closed when the node has ended: its files are closed, its goroutines
// gone, and everything it's asked fails.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err says why the node has ended, once Done is closed: nil after Close, else disk_full,
// version_mismatch or internal. What the node acknowledged is on disk.
func (n *Node) Err() error {
	select {
	case <-n.done:
		return n.cause
	default:
		return nil
	}
}

// Close ends the node and returns once Done is closed, with Err. Writes under way
// are finished first. It may be called any number of times.
func (n *Node) Close() error {
	n.fail(nil)
	<-n.done
	return n.cause
}

// fail ends the node, for the first reason given. It doesn't block.
func (n *Node) fail(cause error) {
	n.once.Do(func() {
		n.cause = cause
		close(n.ending)
	})
}

// failure returns why the node ends. It's nil while the node runs, and after Close.
func (n *Node) failure() error {
	select {
	case <-n.ending:
		return n.cause
	default:
		return nil
	}
}

// ended is the error of a call that comes too late.
func (n *Node) ended() error {
	if err := n.failure(); err != nil {
		return err
	}
	return errdefs.New(errdefs.NoQuorum, "the registry is closed")
}

// run waits until the node is to end, and then shuts it down. The proposer ends before Raft does: Raft
// may leave the future of an applied entry unanswered when it's shut down at that moment.
func (n *Node) run(proposing, catching *sync.WaitGroup) {
	<-n.ending
	catching.Wait()
	if n.cause != nil && errdefs.ReasonOf(n.cause) != errdefs.Cancelled { // a cancelled Open returns the cause to its caller
		n.log.Error("the registry ends", "error", n.cause)
	}
	if n.membership != nil && n.cause == nil {
		n.membership.handOverLeadership()
	}
	n.telling.Wait()
	proposing.Wait()
	if n.membership != nil {
		n.membership.stopServing()
	}
	var last sync.WaitGroup
	if n.cause == nil && n.proposer.applied.Load() > n.began && n.DiskTrouble() == nil {
		n.lastSnapshot(&last)
	}
	if err := n.raft.Shutdown().Error(); err != nil {
		n.log.Warn("raft ended badly", "error", err)
	}
	last.Wait()
	n.compacting.Wait()
	if n.membership != nil {
		n.membership.closeConnections()
	}
	if err := n.trans.Close(); err != nil {
		n.log.Warn("raft's transport ended badly", "error", err)
	}
	if err := n.disk.close(); err != nil {
		n.log.Warn("the registry's log could not be closed", "error", err)
	}
	close(n.done)
}

// check fails when the node has ended, when ctx has ended, or before the node has caught up.
func (n *Node) check(ctx context.Context) error {
	select {
	case <-n.ending:
		return n.ended()
	default:
	}
	if ctx.Err() != nil {
		return notWrittenError(ctx)
	}
	return n.isReady()
}

func firstOf(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}
