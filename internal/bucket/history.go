package bucket

import (
	"context"
	"math"
)

// entry is a backup in a prefix.
type entry struct {
	*index // nil: it's damaged

	key string
	// isAbandoned marks the backup of a restored cluster whose predecessor has written again. It has the
	// data of a rehearsal, so a restore reads it only by its name.
	isAbandoned bool
}

// history reads the indexes of a prefix, newest first.
type history struct {
	store      Store
	unwritten  *entry   // comes first; the backup that is under way
	rest       []Object // newest first
	generation uint64   // the lowest so far
}

func newHistory(s Store, indexes []Object) *history {
	return &history{store: s, rest: indexes, generation: math.MaxUint64}
}

func (h *history) hasMore() bool { return h.unwritten != nil || len(h.rest) > 0 }

func (h *history) next(ctx context.Context) (e entry, err error) {
	if h.unwritten != nil {
		e, h.unwritten = *h.unwritten, nil
	} else {
		e.key = h.rest[0].Key
		e.index, err = readIndex(ctx, h.store, h.rest[0])
		h.rest = h.rest[1:]
	}
	if e.index != nil {
		e.isAbandoned = e.Provisional != nil && e.Generation > h.generation
		h.generation = min(h.generation, e.Generation)
	}
	return e, err
}
