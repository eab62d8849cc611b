package memorystore

import (
	"maps"
	"os"
	"slices"
)

// removeManifest removes a manifest's file, unless it's pinned. Its chunks are left to removeChunk.
func (x *index) removeManifest(h hash) error {
	x.removing.Lock()
	defer x.removing.Unlock()
	x.mu.Lock()
	e := x.manifests[h]
	isIdle := e != nil && e.pins == 0
	x.mu.Unlock()
	if !isIdle {
		return nil
	}
	if err := ignoreMissing(os.Remove(x.disk.manifestPath(h))); err != nil {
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
	if err := ignoreMissing(os.Remove(x.disk.chunkPath(h))); err != nil {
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
