// Package keptresults holds the ends of calls with an idempotency key until they expire. They are kept
// encoded, so that a million fit into memory, and can be passed to the next process, to another node, or
// to the disk. All types are safe for concurrent use.
package keptresults

import (
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// expiryBatch is how many results are removed under one hold of the mutex.
const expiryBatch = 512

// Result is the end of one call. Key and KeepMs are set only in a list.
type Result = snakepitv1.KeptResult

// IsMissing reports whether r is nil, or says only that the call's result is lost. A result that turns
// up later takes its place.
func IsMissing(r *Result) bool {
	return r == nil || r.GetDropped() || r.GetError().GetReason() == string(errdefs.OutcomeUnknown)
}

// Store finds results by the keys of their ids.
type Store struct {
	began    time.Time // the zero of all times here
	bytes    int64     // the whole room
	room     atomic.Int64
	copyRoom atomic.Int64 // copies from other nodes never take the room of this node's results
	journal  atomic.Pointer[Journal]

	hasGivenWay atomic.Bool // any result, since New

	erasing sync.RWMutex // guards erased, and is shared while a result is added
	erased  map[erased]erasure

	saving      sync.Mutex // guards erasurePath, and is held while that file is written
	erasurePath string     // empty: erasures are only in memory

	mu       sync.Mutex // guards all below
	rows     map[replicated.ClaimKey]row
	expiring map[time.Duration]*bucket // by the second in which they are removed
	backlogs map[*backlog]bool
	stopped  bool
	sweep    *time.Timer // removes the file of erasures; may be nil

	delivered      []replicated.ClaimKey // in the order of their delivery; some rows may be gone
	deliveredBytes int64
}

type row struct {
	data        []byte
	charge      int64 // what it takes of the room
	expires     time.Duration
	isCopy      bool
	isDelivered bool
}

type bucket struct {
	keys  []replicated.ClaimKey
	timer *time.Timer
}

// New makes a store for so many bytes of chunks, results and errors, and as many bytes of copies.
func New(bytes int64) *Store {
	s := &Store{began: time.Now(), bytes: bytes, rows: map[replicated.ClaimKey]row{}, expiring: map[time.Duration]*bucket{}, backlogs: map[*backlog]bool{}}
	s.erased = map[erased]erasure{}
	s.room.Store(bytes)
	s.copyRoom.Store(bytes)
	return s
}

// Add keeps a result for a time, in place of an earlier one. Results that were delivered give way to it, in the order of
// their delivery, and never in vain; their ids stay used. If it still doesn't fit, Add reports false, and keeps only the fact that
// the call has run. Of a copy it then keeps nothing.
func (s *Store) Add(key replicated.ClaimKey, r *Result, keep time.Duration) (fits bool) {
	makesRoom := !r.GetCopy() && !r.GetDropped()
	return s.add(key, r, keep, makesRoom)
}

func (s *Store) add(key replicated.ClaimKey, r *Result, keep time.Duration, makesRoom bool) (fits bool) {
	s.erasing.RLock()
	defer s.erasing.RUnlock()
	if s.isErased(r, time.Now().Add(keep)) {
		if r.GetCopy() {
			return false
		}
		r, makesRoom = droppedOf(r), false
	}
	charge, room := sizeOf(r), s.roomFor(r.GetCopy())
	fits = room.Add(-charge) >= 0 && !r.GetDropped()
	if !fits && makesRoom {
		fits = s.makeRoom()
	}
	if !fits {
		room.Add(charge)
		if r.GetCopy() {
			return false
		}
		charge = 0
		r = droppedOf(r)
	}
	data, err := proto.Marshal(r)
	if err != nil { // an error's text isn't UTF-8
		data, _ = proto.Marshal(&Result{Tool: r.GetTool(), Session: r.GetSession(), Digest: r.GetDigest(), Run: r.GetRun(), Dropped: true})
	}
	s.put(key, row{data: data, charge: charge, expires: time.Since(s.began) + keep, isCopy: r.GetCopy()})
	s.journal.Load().add(key, data, keep)
	return fits
}

func droppedOf(r *Result) *Result {
	return &Result{Tool: r.GetTool(), Session: r.GetSession(), Digest: r.GetDigest(), Stream: r.GetStream(), Run: r.GetRun(), Dropped: true}
}

// release gives the room of a row back. The mutex is held.
func (s *Store) release(r row) {
	s.roomFor(r.isCopy).Add(r.charge)
	if r.isDelivered {
		s.deliveredBytes -= r.charge
	}
}

func (s *Store) roomFor(isCopy bool) *atomic.Int64 {
	if isCopy {
		return &s.copyRoom
	}
	return &s.room
}

// keys lists all results. The mutex is held.
func (s *Store) keys() []replicated.ClaimKey {
	return slices.AppendSeq(make([]replicated.ClaimKey, 0, len(s.rows)), maps.Keys(s.rows))
}

func sizeOf(r *Result) int64 {
	const chunkCost = 4 // its tag and length
	size := len(r.GetResult()) + proto.Size(r.GetError())
	for _, chunk := range r.GetChunks() {
		size += chunkCost + len(chunk)
	}
	return int64(size)
}

func (s *Store) put(key replicated.ClaimKey, r row) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.release(s.rows[key])
	s.rows[key] = r
	for b := range s.backlogs {
		if !r.isCopy && len(b.keys) < b.most {
			b.keys = append(b.keys, key)
		}
	}
	if s.stopped {
		return
	}
	second := r.expires.Truncate(time.Second) + time.Second
	b := s.expiring[second]
	if b == nil {
		b = &bucket{timer: time.AfterFunc(second-time.Since(s.began), func() { s.expire(second) })}
		s.expiring[second] = b
	}
	b.keys = append(b.keys, key)
}

// expire removes the results of one second. Calls get the mutex between its batches.
func (s *Store) expire(second time.Duration) {
	s.mu.Lock()
	keys := s.expiring[second].keys
	delete(s.expiring, second)
	s.mu.Unlock()
	for batch := range slices.Chunk(keys, expiryBatch) {
		s.removeExpired(batch, second)
		runtime.Gosched() // A mutex that is taken again at once lets its waiters starve for a while.
	}
}

func (s *Store) removeExpired(keys []replicated.ClaimKey, second time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		if r := s.rows[key]; r.expires <= second { // otherwise a later call has the id
			s.release(r)
			delete(s.rows, key)
		}
	}
	s.trimDelivered()
	if len(s.rows) == 0 {
		s.rows = map[replicated.ClaimKey]row{} // a map never shrinks
	}
}

func (s *Store) find(key replicated.ClaimKey) (r row, isKept bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r = s.rows[key]
	return r, r.expires > time.Since(s.began)
}

// Has reports whether an id has ended within its time.
func (s *Store) Has(key replicated.ClaimKey) bool {
	_, isKept := s.find(key)
	return isKept
}

// HasOwn is Has for a result that is no copy.
func (s *Store) HasOwn(key replicated.ClaimKey) bool {
	r, isKept := s.find(key)
	return isKept && !r.isCopy
}

// Remove forgets a result before its time.
func (s *Store) Remove(key replicated.ClaimKey) {
	s.journal.Load().addRemoval(key, s.Expiry(key))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.release(s.rows[key])
	delete(s.rows, key)
}

// Find returns a copy of a result, or nil.
func (s *Store) Find(key replicated.ClaimKey) *Result {
	found, isKept := s.find(key)
	if !isKept {
		return nil
	}
	r := &Result{}
	_ = proto.Unmarshal(found.data, r) // Add has encoded it
	return r
}

// Expiry returns when a result that is kept will be dropped.
func (s *Store) Expiry(key replicated.ClaimKey) time.Time {
	found, _ := s.find(key)
	return s.began.Add(found.expires)
}

// EachOwn calls f with the time that is left for each result that is no copy. f may block.
func (s *Store) EachOwn(f func(replicated.ClaimKey, time.Duration)) {
	s.mu.Lock()
	keys := s.keys()
	s.mu.Unlock()
	for _, key := range keys {
		if r, isKept := s.find(key); isKept && !r.isCopy {
			f(key, r.expires-time.Since(s.began))
		}
	}
}

// Room is the number of bytes that are left for this node's own results.
func (s *Store) Room() int64 { return s.room.Load() }

// Len is the number of results.
func (s *Store) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.rows)
}

// Stop ends the store's timers when its host ends. The results can still be exported.
func (s *Store) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
	if s.sweep != nil {
		s.sweep.Stop()
	}
	for _, b := range s.expiring {
		b.timer.Stop()
	}
}
