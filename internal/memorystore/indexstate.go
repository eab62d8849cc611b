package memorystore

import (
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// hold keeps chunks that no known manifest names, until release.
func (x *index) hold(chunks []hash) {
	x.removing.RLock()
	defer x.removing.RUnlock()
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, h := range chunks {
		x.refer(ref{hash: h})
	}
}

func (x *index) release(chunks []hash) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.dropReferences(chunks)
}

// addDamaged notes the file of a damaged manifest, so that it's removed once no row names it.
func (x *index) addDamaged(h hash) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.manifests[h] == nil {
		x.manifests[h] = &entry{}
	}
	x.manifests[h].isStored = true
}

// markDamaged notes that a chunk's file is damaged. The store then asks for the chunk as if it lacked it.
func (x *index) markDamaged(h hash) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if _, isKnown := x.chunks[h]; isKnown {
		x.damaged[h] = true
	}
}

func (x *index) markIntact(h hash) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.damaged, h)
}

func (x *index) isDamaged(h hash) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.damaged[h]
}

// setDoubted notes whether a manifest may lack chunks.
func (x *index) setDoubted(h hash, isDoubted bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if e := x.manifests[h]; e != nil {
		e.isDoubted = isDoubted
	}
}

// markCopied notes that this node has made a checkpoint's copies, after so many starts of nodes.
func (x *index) markCopied(h hash, starts uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if e := x.manifests[h]; e != nil {
		e.copiedAfter = starts
	}
}

func (x *index) copiedAfter(h hash) (starts uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if e := x.manifests[h]; e != nil {
		return e.copiedAfter
	}
	return 0
}

// isSound reports whether a manifest is stored, and none of its files may be missing or damaged.
func (x *index) isSound(h hash) bool {
	_, isSound := x.sizeIfSound(h)
	return isSound
}

// sizeIfSound is isSound, and also returns the size of the checkpoint.
func (x *index) sizeIfSound(h hash) (size int64, isSound bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.manifests[h]
	if e == nil || !e.isStored || e.isDoubted || e.bytes == 0 {
		return 0, false
	}
	return e.size, len(x.damaged) == 0 || !slices.ContainsFunc(e.chunks, func(chunk hash) bool { return x.damaged[chunk] })
}

// idleExcept returns the origins of the manifests that are neither pinned nor in named.
func (x *index) idleExcept(named []hash) map[hash]checkpoint.Origin {
	isNamed := make(map[hash]bool, len(named))
	for _, h := range named {
		isNamed[h] = true
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	idle := map[hash]checkpoint.Origin{}
	for h, e := range x.manifests {
		if !isNamed[h] && e.pins == 0 {
			idle[h] = e.origin
		}
	}
	return idle
}

func (x *index) originOf(h hash) (checkpoint.Origin, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.manifests[h]
	if e == nil {
		return checkpoint.Origin{}, false
	}
	return e.origin, true
}

func (x *index) usage() Usage {
	x.mu.Lock()
	defer x.mu.Unlock()
	return Usage{Bytes: x.bytes, Chunks: len(x.chunks), Checkpoints: len(x.manifests)}
}
