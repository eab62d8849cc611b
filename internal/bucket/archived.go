package bucket

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"
)

// chunks is what a restore can read of a prefix. An archived chunk counts as absent, unless the store gives it out.
type chunks struct {
	store      Store
	stored     inventory
	unasked    inventory       // the archived objects that the store wasn't asked for
	isArchived map[string]bool // the hashes that the store has refused
}

func newChunks(s Store, objects []Object) *chunks {
	c := &chunks{store: s, stored: inventory{}, unasked: inventory{}, isArchived: map[string]bool{}}
	for _, o := range objects {
		if o.IsArchived {
			c.unasked.add(o)
		} else {
			c.stored.add(o)
		}
	}
	return c
}

// askForArchived reads a byte of each archived chunk that a backup needs. A listing shows an object as
// archived also after an operator has brought it back. x may be nil.
func (c *chunks) askForArchived(ctx context.Context, x *index) error {
	var objects []Object
	for hash, copies := range c.unasked {
		if x != nil && x.Chunks[hash] > 0 && !c.stored.has(hash, x.Chunks[hash]) {
			objects = append(objects, copies...)
			delete(c.unasked, hash)
		}
	}
	for batch := range slices.Chunk(objects, parallel) {
		var gets errgroup.Group
		answers := make([]error, len(batch))
		for i, o := range batch {
			gets.Go(func() error {
				_, answers[i] = c.store.Get(ctx, Object{Key: o.Key, Size: min(o.Size, 1)})
				return nil
			})
		}
		_ = gets.Wait() // answers has the errors
		for i, o := range batch {
			switch {
			case answers[i] == nil:
				c.stored.add(o)
			case errors.Is(answers[i], ErrArchived):
				c.isArchived[hashOf(o)] = true
			default:
				return answers[i]
			}
		}
	}
	return nil
}

// flaw is inventory.flaw, and names archiving as a cause.
func (c *chunks) flaw(x *index) string {
	for hash := range c.isArchived {
		if x != nil && x.Chunks[hash] > 0 && !c.stored.has(hash, x.Chunks[hash]) {
			return "needs chunks that the store has archived (" + ArchivedHint + ")"
		}
	}
	return c.stored.flaw(x)
}
