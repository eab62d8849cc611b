package memorystore

import (
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
)

// removalBatch is how many files are removed at once. A new checkpoint waits for one batch at most.
const removalBatch = 16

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

// removeManifests removes the files of manifests, unless they are pinned. Their chunks are left to removeChunks.
func (x *index) removeManifests(all ...hash) error { return x.removeManifestsFrom(inUse, all...) }

// removeManifestsFrom is removeManifests for manifests that have reached a stage.
func (x *index) removeManifestsFrom(stage surplusStage, all ...hash) error {
	isIdle := func(h hash) bool {
		e := x.manifests[h]
		return e != nil && e.pins == 0 && e.surplus >= stage
	}
	return x.removeFiles(all, isIdle, manifestName, x.forget)
}

// unusedChunks lists the chunks that no manifest names.
func (x *index) unusedChunks() []hash {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Collect(maps.Keys(x.unused))
}

// removeChunks removes the files of chunks that are still unused.
func (x *index) removeChunks(all ...hash) error {
	isUnused := func(h hash) bool {
		_, found := x.unused[h]
		return found
	}
	return x.removeFiles(all, isUnused, chunkName, func(h hash) {
		x.bytes -= int64(x.chunks[h].blocks) * blockSize
		delete(x.chunks, h)
		delete(x.damaged, h)
		delete(x.unused, h)
	})
}

// removeFiles removes at most removalBatch distinct files at once, so that their waits for the disk overlap. It returns the
// error of one that stays. isDue and forget run under x.mu.
func (x *index) removeFiles(all []hash, isDue func(hash) bool, nameOf func(hash) fileName, forget func(hash)) error {
	x.removing.Lock()
	defer x.removing.Unlock()
	x.mu.Lock()
	due := slices.DeleteFunc(slices.Clone(all), func(h hash) bool { return !isDue(h) })
	x.mu.Unlock()
	var removers errgroup.Group
	for _, h := range due {
		removers.Go(func() error {
			if err := x.disk.remove(nameOf(h)); err != nil {
				return err
			}
			x.mu.Lock()
			defer x.mu.Unlock()
			forget(h)
			return nil
		})
	}
	return removers.Wait()
}
