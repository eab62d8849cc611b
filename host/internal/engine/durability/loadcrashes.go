package durability

import (
	"context"
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// firstLoadPause is how long loads of a session's memory are refused after two workers in a row have died while loading
	// it. Each further death triples the pause.
	firstLoadPause = 10 * time.Second
	maxLoadPause   = 5 * time.Minute
)

// loadCrashes counts the workers in a row that have died while loading one session's memory. It's immutable.
type loadCrashes struct {
	codeVersion uint64 // the pool's code version at these deaths; newer code may be able to load the checkpoint
	count       int
	last        string
	pause       time.Duration // how long loads are refused; zero after the first death, which may have had another cause
	until       time.Time
}

// AdmitLoad decides whether a session's load hook may run in the slot g. It returns an error if workers have recently died
// while loading the session's checkpoint. It blocks while the session's dict is being moved from g's worker to another.
func (k *Keeper) AdmitLoad(ctx context.Context, s Session, g *pool.Grant) error {
	if err := k.checkLoad(s, g.Member()); err != nil {
		return err
	}
	return k.awaitMove(ctx, s, g)
}

// checkLoad returns an error if workers have recently died while loading the session's checkpoint, since another death
// would hurt the other sessions on the worker. A worker that still has the session's dict is always allowed, because it
// doesn't read the checkpoint.
func (k *Keeper) checkLoad(s Session, at *pool.Member) error {
	if d := k.dictOf(s.ID()); d != nil && d.member == at && !d.isLost() {
		return nil
	}
	if c := k.loadCrashesOf(s); c != nil && time.Now().Before(c.until) {
		return c.err()
	}
	return nil
}

// LoadEnded records the outcome of a session's load hook, and returns the error for the call that has waited for the
// load.
func (k *Keeper) LoadEnded(s Session, g *pool.Grant, err error) error {
	if err == nil {
		k.loadCrashes.Delete(s)
		return nil
	}
	hasDiedOfIt := errdefs.ReasonOf(err) == errdefs.WorkerCrashed && errdefs.MayHaveRun(err) && pool.IsDone(g.Worker().Done())
	if !hasDiedOfIt {
		if isOfCheckpoint(err) {
			k.noteFailedMove(s, g, err)
			k.noteUnloadable(s, err)
		}
		return err
	}
	next := &loadCrashes{codeVersion: s.Pool().CodeVersion(), count: 1, last: errdefs.Of(err).Message}
	if c := k.loadCrashesOf(s); c != nil {
		next.count, next.pause = c.count+1, min(max(3*c.pause, firstLoadPause), maxLoadPause)
	}
	next.until = time.Now().Add(next.pause)
	k.loadCrashes.Store(s, next)
	time.AfterFunc(next.pause+maxLoadPause, func() { k.loadCrashes.CompareAndDelete(s, next) })
	if next.pause == 0 {
		return err
	}
	k.log.Error("workers die while they load a session's memory", "session", s.ID(), "deaths", next.count, "error", err)
	k.noteFailedMove(s, g, err)
	k.noteUnloadable(s, err)
	return next.err()
}

func (k *Keeper) loadCrashesOf(s Session) *loadCrashes {
	found, _ := k.loadCrashes.Load(s)
	if c, ok := found.(*loadCrashes); ok && c.codeVersion == s.Pool().CodeVersion() {
		return c
	}
	return nil
}

func (c *loadCrashes) err() error {
	e := errdefs.New(errdefs.WorkerCrashed, "the checkpoint of the session's memory can't be loaded: %d workers in a row have died while they loaded it (%s)", c.count, c.last)
	e.Hint = fmt.Sprintf("the tool hasn't run, and the checkpoint is kept; a call tries again in %s, or after a reload; `snakepit crashes` shows where the workers died",
		time.Until(c.until).Round(time.Second))
	return e
}
