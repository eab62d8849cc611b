package durability

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restPoll is how often the host looks whether the calls on a dict's worker have ended.
const restPoll = 2 * time.Millisecond

// errInUse says that calls may still use a dict. They may need the session's lock before they can end, so
// nothing waits for them with that lock.
var errInUse = errors.New("calls use the session's memory")

// whenAtRest runs work with the session's lock, and again for as long as it returns errInUse.
func (k *Keeper) whenAtRest(ctx context.Context, s Session, work func(*memory) error) error {
	for {
		m, err := k.lock(ctx, s.ID())
		if err != nil {
			return err
		}
		err = work(m)
		m.unlock()
		if !errors.Is(err, errInUse) {
			return err
		}
		if !sleep.For(ctx, restPoll) {
			return errdefs.Ended(ctx, "while another call of the session used its memory on another worker")
		}
	}
}

// takeFrom unloads a dict because a worker that doesn't have it asks for the session's memory.
func (m *memory) takeFrom(ctx context.Context, d *dict, o opening) error {
	if d.member == o.grant.Member() { // The worker would have named the dict if it had it.
		d.transition(dictMissing)
		return m.unload(ctx, d)
	}
	if o.session.State().isAt(d.member) && d.hasHooks() && !d.isLost() { // The home's resources may refer to objects of the dict.
		e := errdefs.New(errdefs.Conflict, "the session's memory is on its home, and this call runs on another worker")
		e.Hint = "the home's slots may be held by calls that wait for this one: give the adapter more slots"
		return e
	}
	if !d.member.Pool().Alive(d.member) { // A tainted worker hands no session over.
		d.isEnding.Store(true)
	}
	d.wantedBy.Store(o.grant)
	users := d.closeToCalls()
	switch {
	case slices.ContainsFunc(users, o.lineage.Holds):
		return pool.OwnAncestor()
	case len(users) > 0:
		return errInUse
	}
	return m.unload(ctx, d)
}

// closeToCalls makes further calls ask for the dict, and returns the grants of those that may use it already.
func (d *dict) closeToCalls() []*pool.Grant {
	s := d.session()
	s.SetMemoryAt(nil)
	return slices.DeleteFunc(s.Grants(), func(g *pool.Grant) bool {
		_, isParked := d.parked.Load(g)
		return isParked || g.Member() != d.member
	})
}

// isWanted reports whether a call on another worker waits for the dict, or loads its checkpoint.
func (d *dict) isWanted() bool {
	g := d.wantedBy.Load()
	return g != nil && slices.Contains(d.session().Grants(), g)
}

// awaitMove holds a call in the slot g back while another worker waits for the dict of g's worker. A steady
// stream of concurrent calls would otherwise keep the dict in use for ever.
func (k *Keeper) awaitMove(ctx context.Context, s Session, g *pool.Grant) error {
	d := k.dictOf(s.ID())
	if d == nil || d.member != g.Member() || g.Lineage().Has(s.ID()) { // The move waits for a nested call's ancestor.
		return nil
	}
	d.parked.Store(g, struct{}{})
	defer d.parked.Delete(g)
	for d.isWanted() {
		if now := k.dictOf(s.ID()); now != nil && now != d {
			break
		}
		if !sleep.For(ctx, restPoll) {
			return errdefs.Ended(ctx, "while the session's memory went to another worker")
		}
	}
	return nil
}

// noteFailedMove keeps a dict in its worker for good, since the worker of g couldn't load the checkpoint of its move.
func (k *Keeper) noteFailedMove(s Session, g *pool.Grant, cause error) {
	if d := k.dictOf(s.ID()); d != nil && d.member != g.Member() && d.awaitsLoad() && !d.failsElsewhere.Swap(true) {
		k.log.Error("a session stays at its busy home, because its checkpoint can't be loaded", "session", s.ID(), "error", cause)
	}
}

// StuckAt returns the worker that has a session's dict, if that dict can't go to the worker of g because its
// checkpoint has failed, or couldn't be loaded there. Otherwise it returns nil.
// The home of an adapter with hooks isn't changed for that.
func (k *Keeper) StuckAt(s Session, g *pool.Grant) *pool.Member {
	d := k.dictOf(s.ID())
	if d == nil || d.member == g.Member() || d.hasHooks() || !g.Pool().Alive(d.member) {
		return nil
	}
	if !d.isFailing() && !d.awaitsLoad() {
		return nil
	}
	return d.member
}
