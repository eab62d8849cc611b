package memorystore

import (
	"sync"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// blockSize is the unit in which files count towards the store's limit.
const blockSize = 4096

// index counts which manifests name each chunk, and is the only one to remove files. A chunk counts
// from the moment that a manifest names it, so an upload has its room before its first chunk arrives.
// The index doesn't say that a file exists or is intact: only the disk does.
type index struct {
	disk *disk

	// removing is held while a batch of files is removed, and shared while references are added. So a file that
	// is found after a pin stays until the unpin.
	removing sync.RWMutex

	mu        sync.Mutex // guards all below
	manifests map[hash]*entry
	chunks    map[hash]chunkUse
	unused    map[hash]struct{} // chunks without references, whose files are yet to be removed
	damaged   map[hash]bool     // chunks whose files couldn't be read
	bytes     int64
}

// entry is a manifest that is on the disk, or is being written.
type entry struct {
	origin      checkpoint.Origin
	chunks      []hash
	bytes       int64 // of the manifest's file; zero: the file is damaged, and origin and chunks are unknown
	size        int64 // of the checkpoint
	pins        int32 // transfers that use it
	isStored    bool
	isDoubted   bool // it may lack chunks: a fetch has begun, or the last look has missed one
	surplus     surplusStage
	copiedAfter uint64 // repair.starts when this node began to make the copies; zero: it hasn't made them
}

type chunkUse struct {
	references int32
	blocks     uint16
}

func newIndex(d *disk) *index {
	return &index{disk: d, manifests: map[hash]*entry{}, chunks: map[hash]chunkUse{}, unused: map[hash]struct{}{}, damaged: map[hash]bool{}}
}

// pin keeps a manifest and its chunks until unpin. It refuses a manifest that would take the store
// above limit; zero: no limit. needed is how many bytes the manifest adds.
func (x *index) pin(m *manifest, limit int64) (needed int64, ok bool) {
	x.removing.RLock()
	defer x.removing.RUnlock()
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.manifests[m.hash]
	if e == nil || e.bytes == 0 {
		needed = x.growth(m)
		if limit > 0 && x.bytes+needed > limit {
			return needed, false
		}
		e = x.add(m)
	}
	e.pins++
	e.surplus = inUse
	return needed, true
}

// growth is how many bytes add would add. x.mu is held.
func (x *index) growth(m *manifest) int64 {
	blocks := blocksOf(len(m.encoded))
	for _, r := range m.distinct {
		blocks += max(0, blocksOf(int(r.size))-int64(x.chunks[r.hash].blocks))
	}
	return blocks * blockSize
}

// add counts a manifest that is new, or was damaged. x.mu is held.
func (x *index) add(m *manifest) *entry {
	e := x.manifests[m.hash]
	if e == nil {
		e = &entry{}
		x.manifests[m.hash] = e
	}
	e.origin, e.bytes, e.chunks = m.origin, blocksOf(len(m.encoded))*blockSize, make([]hash, len(m.distinct))
	e.size = m.size
	x.bytes += e.bytes
	for i, r := range m.distinct {
		e.chunks[i] = r.hash
		x.refer(r)
	}
	return e
}

// refer adds a reference. A worker can claim a wrong size for a hash, so the greatest size counts. x.mu is held.
func (x *index) refer(r ref) {
	use := x.chunks[r.hash]
	blocks := max(use.blocks, uint16(blocksOf(int(r.size)))) //nolint:gosec // a chunk has at most 256 blocks
	x.bytes += int64(blocks-use.blocks) * blockSize
	use.blocks = blocks
	use.references++
	x.chunks[r.hash] = use
	delete(x.unused, r.hash)
}

// markStored notes that a pinned manifest has a file. It then outlasts its pins.
func (x *index) markStored(h hash) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.manifests[h].isStored = true
}

// unpin ends a pin. After the last pin of a manifest that has never got a file, it forgets the
// manifest, and returns its chunks.
func (x *index) unpin(h hash) (released []hash) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.manifests[h]
	e.pins--
	if e.pins > 0 || e.isStored {
		return nil
	}
	x.forget(h)
	return e.chunks
}

// forget stops counting a manifest. x.mu is held.
func (x *index) forget(h hash) {
	e := x.manifests[h]
	delete(x.manifests, h)
	x.bytes -= e.bytes
	x.dropReferences(e.chunks)
}

// dropReferences is the inverse of refer. x.mu is held.
func (x *index) dropReferences(chunks []hash) {
	for _, h := range chunks {
		use := x.chunks[h]
		use.references--
		x.chunks[h] = use
		if use.references == 0 {
			x.unused[h] = struct{}{}
		}
	}
}

func blocksOf(size int) int64 { return (int64(size) + blockSize - 1) / blockSize }
