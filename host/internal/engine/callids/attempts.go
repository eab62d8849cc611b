package callids

import (
	"math"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// skip returns the number of the first chunk that a request reads. The attempt of a stored job gives its chunks only to
// those who follow it, since its result has all of them.
func (l *lookup) skip() uint64 {
	if jobs.IsRunID(l.Request.CallID) && !l.Request.Stream {
		return math.MaxInt64
	}
	return l.Request.Skip
}

// Knows reports whether this node has heard of a call with an id, on whichever node that runs. It doesn't block.
func (t *Table) Knows(id string) bool {
	key := replicated.ClaimKeyOf(id)
	return t.results.Find(id) != nil || t.kept.Has(key) || t.knownClaim(key).Exists()
}

// MarkDelivered is calls.MarkDelivered for a call that has ended on this node. It reports false for any other.
func (t *Table) MarkDelivered(id string) bool {
	key := replicated.ClaimKeyOf(id)
	isHere := t.kept.HasOwn(key)
	if isHere {
		t.markDelivered(id, key)
	}
	return isHere
}

// markDelivered lets a result give way to others. Once half of all ids are in use, the attempt of a stored job gives its id
// back too, so that no number of jobs locks callers out.
func (t *Table) markDelivered(id string, key replicated.ClaimKey) {
	if !jobs.IsRunID(id) || t.idsInUse() < t.cfg.MaxIDs/2 {
		t.kept.MarkDelivered(key)
		return
	}
	t.kept.Remove(key)
	t.shorten(key, 0, 0)
}

func (t *Table) idsInUse() int {
	if t.cfg.Claims == nil {
		return t.kept.Len()
	}
	return max(t.kept.Len(), t.cfg.Claims.Count())
}
