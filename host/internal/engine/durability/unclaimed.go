package durability

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// offer is a dict that Open has told a worker to load, and that the worker hasn't confirmed through Hold yet.
type offer struct {
	id     driver.SessionID
	member *pool.Member
	stay   uint64
}

// dropUnclaimed has workers drop the dicts that they have loaded but never confirmed through Hold, which happens when a
// call is cancelled. It reports whether there was any unconfirmed dict, including those that may still be confirmed.
func (k *Keeper) dropUnclaimed(ctx context.Context) (areLeft bool) {
	k.offers.Range(func(key, _ any) bool {
		areLeft = true
		if o, _ := key.(offer); !k.mayClaim(o) {
			k.offers.Delete(o)
			k.lifetime.Go(func() { k.dropOffer(ctx, o) })
		}
		return true
	})
	return areLeft
}

// mayClaim reports whether the worker may still confirm an offer, because a call of the session is on that worker.
func (k *Keeper) mayClaim(o offer) bool {
	s := k.sessions.Find(o.id)
	return s != nil && slices.ContainsFunc(s.Grants(), func(g *pool.Grant) bool { return g.Member() == o.member })
}

func (k *Keeper) dropOffer(ctx context.Context, o offer) {
	m, err := k.lock(ctx, o.id)
	if err != nil {
		return
	}
	defer m.unlock()
	d, w := m.dict.Load(), o.member.Worker()
	switch {
	case w == nil, d != nil && d.stay == o.stay:
	case k.mayClaim(o):
		k.noteOffer(o)
	default:
		drop(ctx, w, o.id, o.stay)
	}
}

func (k *Keeper) noteOffer(o offer) {
	k.offers.Store(o, struct{}{})
	k.wake()
}

// Reattached cleans up a worker that has survived an earlier host: it has the worker drop the dicts that no session of
// this node uses. It doesn't block.
func (k *Keeper) Reattached(w driver.Worker) {
	if len(k.records.Rows()) == 0 {
		return
	}
	k.lifetime.Go(func() {
		stays, err := list(k.life, w)
		// Wait before dropping anything: a dict that is being loaded isn't in the registry yet, and a dict's session may
		// still move to this node.
		if err != nil || len(stays) == 0 || !sleep.For(k.life, awayWait) || k.records.Consistent(k.life) != nil {
			return
		}
		for id, stay := range stays {
			row, _ := k.records.Row(id)
			if d := k.dictOf(id); (d == nil || d.stay != stay) && (row.Stay != stay || k.sessions.Find(id) == nil) {
				drop(k.life, w, id, stay)
			}
		}
	})
}
