package memorystore

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// Config describes a store.
type Config struct {
	Dir      string       // the store's folder, which is made at its first use; its parent exists
	Socket   string       // the path of the socket for workers, in a folder that only this user can open
	Listener net.Listener // takes the place of that socket, for tests on a fake clock; nil: none
	Limit    int64        // bytes of all files; zero: only the disk limits them
	Copies   int          // how many nodes should have each checkpoint; at least two are
	NoSync   bool         // the checkpoints needn't outlast this process
	Registry checkpoint.Registry
	Prepare  func() error // makes the parent of Socket, and may make Dir; it runs before each use, on any goroutine; nil: none
	Cluster  Cluster      // nil: the host has no other nodes
	Logger   hclog.Logger // nil: none
}

// Store implements [checkpoint.Store].
type Store struct {
	cfg     Config
	log     hclog.Logger
	disk    *disk
	index   *index
	socket  *socket
	tickets *tickets
	readers readerCount
	room    roomWatch
	peers   *peers  // nil: the host has no other nodes
	repair  *repair // likewise

	uploads, reads, copiesIn, copiesOut slots
	helpers, largeBlocks, pinStreams    slots

	opening sync.Mutex    // held while the folder is opened
	opened  chan struct{} // closed when the folder is open
	loaded  chan struct{} // closed when each manifest was read, or tried, once
	backlog backlog       // set before opened is closed; then only the collector's goroutine uses it

	collecting    slots         // capacity 1: held during a collection
	changed       chan struct{} // capacity 1: there may be something new to collect
	hasSmall      chan struct{} // capacity 1: the journal may have records
	hasUnread     atomic.Bool   // the backlog has manifests that can't be read
	unreplicated  atomic.Int64
	damagedChunks atomic.Uint64
	lastCensus    atomic.Pointer[census]
	greeted       sync.Map     // the set of the ids of the nodes that have answered this newcomer
	isNewcomer    atomic.Bool  // see newcomer.go
	leftToRepair  atomic.Int64 // what awaitRepair has counted last
}

var _ checkpoint.Store = (*Store)(nil)

// New makes a store. It changes no file. Workers are served only while [Store.Run] runs.
func New(cfg Config) *Store {
	s := &Store{
		cfg: cfg, log: cfg.Logger, disk: newDisk(cfg.Dir, cfg.NoSync), socket: newSocket(cfg.Socket, cfg.Listener), tickets: newTickets(),
		uploads: make(slots, maxTransfers), reads: make(slots, maxTransfers),
		copiesIn: make(slots, maxTransfers), copiesOut: make(slots, maxTransfers),
		helpers: make(slots, maxHelpers), largeBlocks: make(slots, maxLargeBlocks), pinStreams: make(slots, maxTransfers),
		readers: readerCount{bySession: map[driver.SessionID]int{}},
		opened:  make(chan struct{}), loaded: make(chan struct{}),
		collecting: make(slots, 1), changed: make(chan struct{}, 1), hasSmall: make(chan struct{}, 1),
	}
	s.index = newIndex(s.disk)
	s.room.refused = make(chan struct{}, 1)
	if s.log == nil {
		s.log = hclog.NewNullLogger()
	}
	if cfg.Cluster != nil {
		s.peers = newPeers(cfg.Cluster)
		s.repair = newRepair(s)
		s.isNewcomer.Store(s.startsAsNewcomer())
	}
	return s
}

// Run serves workers, removes what nobody needs, and replaces lost copies, until ctx ends. It returns
// when its goroutines have ended and the socket is gone.
func (s *Store) Run(ctx context.Context) {
	var duties sync.WaitGroup
	duties.Go(func() { s.keepCollecting(ctx) })
	duties.Go(func() { s.keepCheckingAlone(ctx) })
	duties.Go(func() { s.keepScrubbing(ctx) })
	duties.Go(func() { s.keepFlushing(ctx) })
	if s.repair != nil {
		duties.Go(func() { s.repair.run(ctx) })
		duties.Go(func() { s.settleIn(ctx) })
		duties.Go(func() { s.keepWatchingRoom(ctx) })
	}
	s.socket.serve(ctx, s.tickets)
	duties.Wait()
	s.tickets.revokeAll()
	s.disk.journal.close()
}

// Usage is what a store holds. Right after a start, the figures grow while the manifests are read.
type Usage struct {
	Bytes         int64 // of all files, each rounded up to 4 KiB, with the room for transfers under way
	Limit         int64 // Config.Limit
	Chunks        int
	Checkpoints   int
	Unreplicated  int    // sessions that this node repairs, and whose checkpoint has too few live copies
	Missing       int    // Census.Missing; Store.Usage leaves it to its caller
	DamagedChunks uint64 // how often a read has found a chunk newly damaged
}

// Usage reads a few counters.
func (s *Store) Usage() Usage {
	u := s.index.usage()
	u.Limit, u.Unreplicated = s.cfg.Limit, int(s.unreplicated.Load())
	u.DamagedChunks = s.damagedChunks.Load()
	return u
}

// Room implements [checkpoint.Store].
func (s *Store) Room() (used, limit int64) { return s.index.usage().Bytes, s.cfg.Limit }

// lacking lists the chunks of a manifest that this node lacks, or knows to be damaged.
func (s *Store) lacking(m *manifest) []ref {
	var all []ref
	for _, r := range m.distinct {
		if s.index.isDamaged(r.hash) || !s.disk.hasChunk(r) {
			all = append(all, r)
		}
	}
	return all
}

// Has implements [checkpoint.Store].
func (s *Store) Has(manifest checkpoint.Hash) bool {
	isComplete, _ := s.has(manifest) // after an error it's false
	return isComplete
}

// has reports whether this node has a whole checkpoint. It reads the manifest, and no chunk.
func (s *Store) has(h hash) (bool, error) {
	if isOpen, err := s.openIfExists(); !isOpen {
		return false, err
	}
	m, err := s.disk.readManifest(h)
	if err != nil && !isLost(err) {
		return false, s.diskError(err)
	}
	isWhole := err == nil && len(s.lacking(m)) == 0
	s.index.setDoubted(h, !isWhole)
	return isWhole, nil
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// signal wakes the duty that waits for c, which has capacity 1. It doesn't block.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
