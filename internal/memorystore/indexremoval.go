package memorystore

import (
	"maps"
	"slices"
)

// surplusStage is how far the removal of a surplus copy has come. Each pin takes it back to inUse.
type surplusStage uint8

const (
	inUse     surplusStage = iota
	unused                 // it was surplus at the last look, and has had no pin since
	withdrawn              // other nodes are told that this node lacks it
)

// withdraw takes an idle manifest one stage on, and reports whether it's withdrawn now.
func (x *index) withdraw(h hash) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.manifests[h]
	if e == nil || e.pins > 0 {
		return false
	}
	e.surplus = min(e.surplus+1, withdrawn)
	return e.surplus == withdrawn
}

// reinstate takes a withdrawal back, if the manifest is still there.
func (x *index) reinstate(h hash) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if e := x.manifests[h]; e != nil {
		e.surplus = min(e.surplus, unused)
	}
}

func (x *index) isWithdrawn(h hash) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.manifests[h]
	return e != nil && e.surplus == withdrawn
}

// removeManifest removes a manifest's file, unless it's pinned. Its chunks are left to removeChunk.
func (x *index) removeManifest(h hash) error { return x.removeManifestFrom(h, inUse) }

// removeManifestFrom is removeManifest for a manifest that has reached a stage.
func (x *index) removeManifestFrom(h hash, stage surplusStage) error {
	x.removing.Lock()
	defer x.removing.Unlock()
	x.mu.Lock()
	e := x.manifests[h]
	isIdle := e != nil && e.pins == 0 && e.surplus >= stage
	x.mu.Unlock()
	if !isIdle {
		return nil
	}
	if err := x.disk.remove(manifestName(h)); err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.forget(h)
	return nil
}

// unusedChunks lists the chunks that no manifest names.
func (x *index) unusedChunks() []hash {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Collect(maps.Keys(x.unused))
}

// removeChunk removes a chunk's file, if the chunk is still unused.
func (x *index) removeChunk(h hash) error {
	x.removing.Lock()
	defer x.removing.Unlock()
	x.mu.Lock()
	_, isUnused := x.unused[h]
	x.mu.Unlock()
	if !isUnused {
		return nil
	}
	if err := x.disk.remove(chunkName(h)); err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.bytes -= int64(x.chunks[h].blocks) * blockSize
	delete(x.chunks, h)
	delete(x.damaged, h)
	delete(x.unused, h)
	return nil
}
