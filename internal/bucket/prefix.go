package bucket

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// prefix is what a store had when a backup began. It decides what that backup may use, and what it deletes.
type prefix struct {
	store   Store
	at      files.BucketURL
	next    entry     // the backup that is under way
	indexes []Object  // newest first
	ownKey  string    // of the cluster's last backup; empty: it has none here
	objects int       // in chunkFolder
	stored  inventory // without garbage
}

// open lists the store. It refuses another cluster's prefix. interval is the knob backup_interval.
func (p *prefix) open(ctx context.Context, l *lock, interval time.Duration) (err error) {
	if p.indexes, err = listIndexes(ctx, p.store); err != nil {
		return err
	}
	garbage, err := p.claim(ctx, l, interval)
	if err != nil {
		return err
	}
	return p.listChunks(ctx, garbage)
}

// listChunks passes the garbage on that an earlier writer may still delete.
func (p *prefix) listChunks(ctx context.Context, garbage []string) error {
	chunks, err := list(ctx, p.store, chunkFolder, chunkKey)
	if err != nil {
		return err
	}
	slices.Sort(garbage)
	p.objects, p.stored = len(chunks), inventory{}
	for _, o := range chunks {
		if _, isGarbage := slices.BinarySearch(garbage, o.Key); isGarbage {
			p.next.Garbage = append(p.next.Garbage, o.Key)
		} else {
			p.stored.add(o)
		}
	}
	return nil
}

// planPruning adds the unused chunks to the garbage, and returns the keys of the backups beyond keep. After an error
// it has planned nothing. A provisional backup expires only its cluster's own backups, and no chunk: the predecessor
// may use any chunk.
func (p *prefix) planPruning(ctx context.Context, keep int) (expired []string, err error) {
	expired, used, err := p.findExpired(ctx, keep)
	if err != nil {
		return nil, err
	}
	if terms := p.next.Provisional; terms != nil {
		return slices.DeleteFunc(expired, func(key string) bool { return !follows(key, terms.After) }), nil
	}
	for hash, objects := range p.stored {
		for _, o := range objects {
			isReplaced := o.IsArchived && p.stored.hasReadable(hash, o.Size)
			if size, isUsed := used[hash]; !isUsed || size != o.Size || isReplaced {
				p.next.Garbage = append(p.next.Garbage, o.Key)
			}
		}
	}
	return expired, nil
}

// findExpired also returns the chunks of the backups that stay. Beyond keep, the newest whole backup stays, and so do
// those that a restore would read. Abandoned backups don't count, so they displace no others.
func (p *prefix) findExpired(ctx context.Context, keep int) (expired []string, used map[string]int64, err error) {
	needed, err := p.neededByRestore(ctx)
	if err != nil {
		return nil, nil, err
	}
	used = map[string]int64{}
	kept, hasWhole := 0, false
	h := p.history()
	for h.hasMore() && (kept < keep || !hasWhole || len(needed) > 0) {
		e, err := h.next(ctx)
		if err != nil {
			return nil, nil, err
		}
		isNewestWhole := !hasWhole && !e.isAbandoned && p.stored.flaw(e.index) == ""
		stays := e.index != nil && (kept < keep || isNewestWhole || needed[nameOf(e.key)])
		delete(needed, nameOf(e.key))
		if !stays {
			expired = append(expired, e.key)
			continue
		}
		if !e.isAbandoned {
			kept++
		}
		hasWhole = hasWhole || isNewestWhole
		maps.Copy(used, e.Chunks)
	}
	for _, o := range h.rest {
		expired = append(expired, o.Key)
	}
	return expired, used, nil
}

// neededByRestore names the backups that a restore would read, if the backup under way lacks something. Archived
// chunks count as present here, since an operator can bring them back.
func (p *prefix) neededByRestore(ctx context.Context) (map[string]bool, error) {
	needed := map[string]bool{}
	if p.next.Lacks == "" {
		return needed, nil
	}
	b, err := choose(ctx, p.history(), &chunks{store: p.store, stored: p.stored}, "")
	if errors.Is(err, errNoChoice) {
		return needed, nil
	}
	if err != nil {
		return nil, err
	}
	needed[b.Name] = true
	for _, gap := range b.Gaps {
		if !gap.isOpen() {
			needed[gap.From] = true
		}
	}
	return needed, b.unsearched
}

func (p *prefix) history() *history {
	h := newHistory(p.store, p.indexes)
	h.unwritten = &p.next
	return h
}

// commit writes the index, and returns its size. It fails if another backup has appeared meanwhile: the lock
// doesn't bind another cluster, which may have deleted chunks. A provisional successor deletes none.
func (p *prefix) commit(ctx context.Context, l *lock) (int64, error) {
	now, err := listIndexes(ctx, p.store)
	if err != nil {
		return 0, err
	}
	now = slices.DeleteFunc(now, func(o Object) bool { return p.ownKey != "" && follows(o.Key, p.ownKey) })
	if len(now) > 0 && !slices.ContainsFunc(p.indexes, func(o Object) bool { return o.Key == now[0].Key }) {
		return 0, errdefs.New(errdefs.Conflict, "another writer has added the backup %s meanwhile; try again", nameOf(now[0].Key))
	}
	if err := p.noteSuccession(ctx, l); err != nil {
		return 0, err
	}
	text, err := json.Marshal(p.next.index)
	if err != nil {
		return 0, err
	}
	return int64(len(text)), p.store.Put(ctx, p.next.key, text)
}

// prune deletes backups, and then chunks. The renewal proves that each later writer finds the committed index,
// and avoids its garbage. So a deletion does no harm, however late it reaches the store.
func (p *prefix) prune(ctx context.Context, l *lock, expired []string) error {
	if err := l.renew(ctx); err != nil {
		return err
	}
	if err := p.deleteAll(ctx, expired); err != nil || p.next.Provisional != nil {
		return err
	}
	return p.deleteAll(ctx, p.next.Garbage)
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
