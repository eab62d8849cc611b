package durability

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restPoll is how often the host checks whether the calls that use a dict have ended. The host polls, since such waits are
// rare and their condition depends on the session, the dict and the pool together.
const restPoll = 2 * time.Millisecond

// errInUse means that calls may still use a dict. Those calls may need the session's lock to finish, so the lock must be
// released before waiting for them.
var errInUse = errors.New("calls use the session's memory")

// whenAtRest runs work while holding the session's lock. If work returns errInUse, whenAtRest releases the lock, waits for
// restPoll, and tries again until ctx ends.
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

// takeFrom saves and unloads d, because a worker that doesn't have d asks for the session's memory. It returns errInUse
// while calls still use d.
func (m *memory) takeFrom(ctx context.Context, d *dict, o opening) error {
	if d.member == o.grant.Member() { // The dict's own worker asks for the memory, so it has lost the dict.
		d.transition(dictMissing)
		return m.unload(ctx, d)
	}
	// With hooks, the dict can't leave the session's home worker: resources there may refer to objects in the dict.
	if o.session.State().isAt(d.member) && d.hasHooks() && !d.isLost() {
		e := errdefs.New(errdefs.Conflict, "the session's memory is on its home, and this call runs on another worker")
		e.Hint = "the home's slots may be held by calls that wait for this one: give the adapter more slots"
		return e
	}
	if !d.member.Pool().Alive(d.member) { // The worker is out of service, and will run no hook to hand the session over.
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

// closeToCalls makes later calls run the load hook before they use the dict. It returns the slots of the calls that may
// be using the dict now.
func (d *dict) closeToCalls() []*pool.Grant {
	s := d.session()
	s.SetMemoryAt(nil)
	return slices.DeleteFunc(s.Grants(), func(g *pool.Grant) bool {
		_, isParked := d.parked.Load(g)
		return isParked || g.Member() != d.member
	})
}

// isWanted reports whether a call on another worker is waiting for the dict, or is loading the dict's checkpoint.
func (d *dict) isWanted() bool {
	g := d.wantedBy.Load()
	return g != nil && slices.Contains(d.session().Grants(), g)
}

// awaitMove blocks the call in the slot g while another worker waits to take over the dict on g's worker. Otherwise a
// steady stream of concurrent calls would keep the dict in use for ever, and the move could never happen.
func (k *Keeper) awaitMove(ctx context.Context, s Session, g *pool.Grant) error {
	d := k.dictOf(s.ID())
	// Don't block a call that is nested in a call of the same session: the move waits for the outer call, so both would
	// deadlock.
	if d == nil || d.member != g.Member() || g.Lineage().Has(s.ID()) {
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

// noteFailedMove records that the worker of g couldn't load the checkpoint of a dict that was moving there. From then on,
// the dict stays in its current worker even when that worker is busy.
func (k *Keeper) noteFailedMove(s Session, g *pool.Grant, cause error) {
	if d := k.dictOf(s.ID()); d != nil && d.member != g.Member() && d.awaitsLoad() && !d.failsElsewhere.Swap(true) {
		k.log.Error("a session stays at its busy home, because its checkpoint can't be loaded", "session", s.ID(), "error", cause)
	}
}

// StuckAt returns the worker that has a session's dict, if the dict can't move to the worker of g because its checkpoint
// has failed or couldn't be loaded there. The caller then makes the returned worker the session's home. In all other
// cases, and always for an adapter with hooks, StuckAt returns nil.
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
