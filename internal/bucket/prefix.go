package bucket

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// prefix is what a store had when a backup began. It decides what that backup may use, and what it deletes.
type prefix struct {
	store   Store
	indexes []Object  // newest first
	objects int       // in chunkFolder
	stored  inventory // without garbage
	garbage []string  // keys that an earlier writer may still delete
}

// openPrefix lists the store for the backup next, which will have the key. It refuses another cluster's prefix.
func openPrefix(ctx context.Context, s Store, key string, next *index) (_ *prefix, err error) {
	p := &prefix{store: s}
	if p.indexes, err = listIndexes(ctx, s); err != nil {
		return nil, err
	}
	for _, o := range p.indexes {
		newest, err := readIndex(ctx, s, o)
		switch {
		case err != nil:
			return nil, err
		case newest == nil:
			continue
		case key <= o.Key || !next.succeeds(newest):
			return nil, errOtherCluster(o.Key)
		}
		return p, p.listChunks(ctx, newest.Garbage)
	}
	return p, p.listChunks(ctx, nil)
}

// succeeds reports whether x is of the cluster that wrote earlier, or of a cluster that was restored since.
func (x *index) succeeds(earlier *index) bool {
	isSameCluster := x.Cluster == earlier.Cluster || earlier.Cluster == ""
	return x.Lineage == earlier.Lineage && (isSameCluster || x.Generation > earlier.Generation)
}

func errOtherCluster(key string) error {
	e := errdefs.New(errdefs.WrongCluster, "the prefix has the backup %s of another cluster, so this cluster writes and deletes nothing there", nameOf(key))
	e.Hint = "give this cluster another prefix; if its sessions are lost, `snakepit cluster restore` brings back those of that backup"
	return e
}

func (p *prefix) listChunks(ctx context.Context, garbage []string) error {
	chunks, err := list(ctx, p.store, chunkFolder, chunkKey)
	if err != nil {
		return err
	}
	slices.Sort(garbage)
	var usable []Object
	for _, o := range chunks {
		if _, isGarbage := slices.BinarySearch(garbage, o.Key); isGarbage {
			p.garbage = append(p.garbage, o.Key)
		} else {
			usable = append(usable, o)
		}
	}
	p.objects, p.stored = len(chunks), newInventory(usable)
	return nil
}

// planPruning sets next.Garbage, and returns the keys of the backups beyond keep. The newest whole backup stays.
func (p *prefix) planPruning(ctx context.Context, next *index, keep int) (expired []string, err error) {
	used := maps.Clone(next.Chunks)
	kept, hasWhole := 1, next.Lacks == ""
	for _, o := range p.indexes {
		if kept >= keep && hasWhole {
			expired = append(expired, o.Key)
			continue
		}
		x, err := readIndex(ctx, p.store, o)
		if err != nil {
			return nil, err
		}
		isNewestWhole := !hasWhole && p.stored.flaw(x) == ""
		if x == nil || (kept >= keep && !isNewestWhole) {
			expired = append(expired, o.Key)
			continue
		}
		kept++
		hasWhole = hasWhole || isNewestWhole
		maps.Copy(used, x.Chunks)
	}
	next.Garbage = p.garbage
	for hash, objects := range p.stored {
		for _, o := range objects {
			if size, isUsed := used[hash]; !isUsed || size != o.Size {
				next.Garbage = append(next.Garbage, o.Key)
			}
		}
	}
	return expired, nil
}

// commit writes the index, and returns its size. It fails if another backup has appeared meanwhile: the lock
// doesn't bind another cluster, which may have deleted chunks.
func (p *prefix) commit(ctx context.Context, key string, x *index) (int64, error) {
	now, err := listIndexes(ctx, p.store)
	if err != nil {
		return 0, err
	}
	if len(now) > 0 && !slices.Contains(p.indexes, now[0]) {
		return 0, errdefs.New(errdefs.Conflict, "another writer has added the backup %s meanwhile; try again", nameOf(now[0].Key))
	}
	text, err := json.Marshal(x)
	if err != nil {
		return 0, err
	}
	return int64(len(text)), p.store.Put(ctx, key, text)
}

// prune deletes backups, and then chunks. The renewal proves that each later writer finds the committed index,
// and avoids its garbage. So a deletion does no harm, however late it reaches the store.
func (p *prefix) prune(ctx context.Context, l *lock, expired, garbage []string) error {
	if err := l.renew(ctx); err != nil {
		return err
	}
	if err := p.deleteAll(ctx, expired); err != nil {
		return err
	}
	return p.deleteAll(ctx, garbage)
}

func (p *prefix) deleteAll(ctx context.Context, keys []string) error {
	deletes, going := errgroup.WithContext(ctx)
	deletes.SetLimit(parallel)
	for _, key := range keys {
		deletes.Go(func() error { return p.store.Delete(going, key) })
		if going.Err() != nil {
			break
		}
	}
	if err := deletes.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}
