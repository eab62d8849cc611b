package durability

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxAskingTools bounds askers.tools. A worker may take any name for a tool.
const maxAskingTools = 256

// askers is what the host knows of the calls that ask for a dict. If the worker tracks them, a checkpoint needs no turn:
// the worker refuses it while an asker runs, and holds new askers back while it pickles. Otherwise every call counts as
// an asker.
type askers struct {
	// areTracked is false for an adapter with session hooks or session resources, and for a worker that serves one session,
	// since their calls reach the dict without asking.
	areTracked atomic.Bool

	mu        sync.Mutex      // guards the fields below
	tools     map[string]bool // the tools whose last call has asked
	ended     chan struct{}   // closed when the next asker ends; nil until someone needs it
	refusedAt chan struct{}   // the value of ended when the worker last refused a checkpoint
	waiting   int             // the answers that wait in saveAfterAskers for a running asker
	released  chan struct{}   // closed when waiting drops to zero
}

// noteEnd records the end of a call, and reports whether the call counts as having asked for the dict.
func (a *askers) noteEnd(c EndedCall) (hasAsked bool) {
	if !a.areTracked.Load() {
		return true
	}
	run, canTell := c.Run.(checkpoint.Asker)
	hasAsked = !canTell || run.MayHaveAskedForMemory()
	a.mu.Lock()
	defer a.mu.Unlock()
	if !hasAsked {
		delete(a.tools, c.Tool)
		return false
	}
	if a.tools == nil {
		a.tools = map[string]bool{}
	}
	if len(a.tools) < maxAskingTools {
		a.tools[c.Tool] = true
	}
	if a.ended != nil {
		close(a.ended)
		a.ended = nil
	}
	return true
}

// nextEnd returns a channel that is closed when the next asker ends.
func (a *askers) nextEnd() chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ended == nil {
		a.ended = make(chan struct{})
	}
	return a.ended
}

// noteRefusal records that the worker has refused a checkpoint. ended is what nextEnd has returned before the request.
func (a *askers) noteRefusal(ended chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refusedAt = ended
}

// areRunning reports whether the worker has refused a checkpoint, and no asker has ended since.
func (a *askers) areRunning() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.refusedAt != nil && a.refusedAt == a.ended
}

// beginWait counts an answer that waits for running askers, until the caller calls done.
func (a *askers) beginWait() (done func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.waiting == 0 {
		a.released = make(chan struct{})
	}
	a.waiting++
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.waiting--
		if a.waiting == 0 {
			close(a.released)
		}
	}
}

// holdBack returns a channel that is closed when a new call of a tool may begin, or nil if it may begin now.
func (a *askers) holdBack(tool string) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.waiting == 0 || !a.tools[tool] {
		return nil
	}
	return a.released
}

// LetCheckpointPass delays a new call while answers wait for a moment at which no asker runs, if the last call of the same
// tool has asked for the memory. Otherwise overlapping askers could prevent that moment for ever. The delay ends after
// half of queue_timeout, since a running asker may be waiting for the new call. It also ends with ctx.
func (k *Keeper) LetCheckpointPass(ctx context.Context, id driver.SessionID, tool string) {
	d := k.dictOf(id)
	if d == nil {
		return
	}
	released := d.askers.holdBack(tool)
	if released == nil || pool.LineageOf(ctx).Has(id) {
		return
	}
	select {
	case <-released:
	case <-time.After(d.member.Pool().Config().QueueTimeout / 2):
	case <-ctx.Done():
	}
}

// saveBesideCalls takes a checkpoint without the session's turn, unless one includes the changes counted in made already.
// The worker must track the dict's askers. saveBesideCalls returns errInUse if an asker is running.
func (k *Keeper) saveBesideCalls(ctx context.Context, d *dict, made progress) error {
	m, err := k.lockAfterInherited(ctx, d)
	if m == nil {
		return err
	}
	defer m.unlock()
	switch {
	case d.isSaved(made):
		return nil
	case d.askers.areRunning() && !d.isLost():
		return errInUse
	}
	ended := d.askers.nextEnd()
	err = m.save(ctx, d, upload{})
	if errors.Is(err, errInUse) {
		d.askers.noteRefusal(ended)
	}
	return err
}

// saveAfterAskers is saveUntil for a concurrent session whose askers are tracked. It waits until deadline for the running
// askers, and never for other calls.
func (k *Keeper) saveAfterAskers(ctx context.Context, d *dict, made progress, deadline time.Time) error {
	for try := 1; ; try++ {
		ended := d.askers.nextEnd()
		err := k.saveBesideCalls(ctx, d, made)
		if errors.Is(err, errInUse) {
			err = k.saveOnceUnused(ctx, d, made, ended, deadline)
		}
		if isOver, err := d.outcome(made, try, err); isOver {
			return err
		}
	}
}

// saveOnceUnused repeats saveBesideCalls after the end of each asker, beginning with ended, until the worker accepts it.
func (k *Keeper) saveOnceUnused(ctx context.Context, d *dict, made progress, ended <-chan struct{}, deadline time.Time) error {
	defer d.askers.beginWait()()
	late := time.After(time.Until(deadline))
	for {
		select {
		case <-ended:
		case <-time.After(lookEvery): // The end of a call doesn't reach a dict that was dropped meanwhile.
		case <-late:
			return errdefs.New(errdefs.Deadline, "other calls of the session were still using its memory at the deadline")
		case <-ctx.Done():
			return errdefs.Ended(ctx, "while other calls of the session used its memory")
		}
		ended = d.askers.nextEnd()
		if err := k.saveBesideCalls(ctx, d, made); !errors.Is(err, errInUse) {
			return err
		}
	}
}
