package sessions

import (
	"context"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/outcome"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// homeSlotWait is how long a session's calls wait, at most, for the slot of a departure that waits briefly.
const homeSlotWait = time.Second

// departure is the one way in which a session leaves a worker that is alive. Its owner has the session's turn
// alone, and takes the last checkpoint afterwards.
type departure struct {
	lifecycle *Lifecycle
	reason    reason
	session   *Entry
	home      *pool.Member    // nil: the session has none
	late      *sync.WaitGroup // runs a close hook for which there was no slot; nil: the departure is postponed instead
	makeWay   func()          // called when a patient wait for a slot has lasted a while; may be nil

	saved []byte // for the next home's restore hook; nil: nothing
}

// verdict is how a departure has ended. After the last three, which come with an error, the session is still at its home.
type verdict int

const (
	departed  verdict = iota
	overtaken         // the session has ended, moved or lost its home, or can't go on at another worker
	postponed         // there was no free slot or no lease; a later try may succeed
	calledOff         // the host or the context has ended
	refused           // the save hook has failed, and the reason doesn't allow that
)

// run has the home save the session, and end it.
func (d *departure) run(ctx context.Context) (verdict, error) {
	at, err := d.session.Await(ctx)
	if err != nil {
		return calledOff, err
	}
	if at.dueHook() != "" { // What an earlier home has saved is passed on as it is.
		d.saved = d.session.Saved()
	}
	if v, err := d.check(ctx, at); v != departed {
		return v, err
	}
	save, hasEndHook := d.saveHook(at), d.hasEndHook()
	if save == nil && !hasEndHook {
		d.takeOff()
		return departed, nil
	}
	s, err := d.acquire(ctx)
	if err != nil {
		return d.withoutSlot(ctx, save, err)
	}
	defer s.release()
	if v, err := d.save(ctx, s, save); v != departed {
		return v, err
	}
	if d.reason.takesOff {
		d.close(ctx, s, d.takeOff())
	} else if hasEndHook {
		d.endResources(ctx, s, at.Record)
	}
	return departed, nil
}

// check returns departed if the departure can begin.
func (d *departure) check(ctx context.Context, at State) (verdict, error) {
	if d.home == nil || !at.IsAt(d.home) || (d.reason.takesOff && !at.MayLeave()) {
		return overtaken, nil
	}
	if err := d.lifecycle.calls.AwaitAllResumed(ctx, d.session.id); err != nil { // Such a call may not have joined the turn yet.
		return calledOff, err
	}
	switch err := d.lifecycle.Owns(at.Record); {
	case errdefs.ReasonOf(err) == errdefs.Fenced:
		return postponed, err
	case err != nil:
		return calledOff, err
	case d.reason.takesOff && !d.home.Pool().Alive(d.home):
		return overtaken, nil
	}
	return departed, nil
}

// saveHook is nil if none is to run.
func (d *departure) saveHook(at State) *Hook {
	hook, saver, _ := d.session.SaveHook(at)
	if saver == nil || d.reason.save == saveSkipped {
		return nil
	}
	return &hook
}

// hasEndHook reports whether the close hook or the stop hook is to run. A session that moves gets its close hook
// later, so its resources end now only for the sake of its memory.
func (d *departure) hasEndHook() bool {
	if d.reason.takesOff {
		return d.home.HasHook(driver.HookClose)
	}
	return isCapable(d.home, capableStop) && (d.reason.homeEnds || (d.session.UsesMemory() && !d.session.Busy()))
}

// acquire waits for a slot of the home, as the reason says.
func (d *departure) acquire(ctx context.Context) (*slot, error) {
	l, r := d.lifecycle, d.slotRequest()
	r.listed = d.session
	switch d.reason.wait {
	case waitAsACall:
		return l.acquire(ctx, r)
	case waitBriefly:
		ctx, cancel := context.WithTimeout(ctx, homeSlotWait)
		defer cancel()
		return l.acquire(ctx, r)
	case waitPatiently:
	}
	const aWhile = 20 * time.Millisecond
	if d.makeWay != nil {
		defer time.AfterFunc(aWhile, d.makeWay).Stop()
	}
	s, err := l.acquire(ctx, r)
	for d.mayQueueAgain(ctx, err) {
		s, err = l.acquire(ctx, r)
	}
	return s, err
}

func (d *departure) slotRequest() slotRequest {
	r := slotRequest{home: d.home, session: d.session.id, tool: driver.HookSave, priority: driver.PriorityHigh, admission: lifetime.WhileDraining}
	if d.reason.save == saveSkipped {
		r.tool = stopHook
	}
	if d.reason.wait == waitAsACall {
		r.priority = driver.PriorityNormal
	}
	if d.reason.homeEnds && d.lifecycle.life.WasLeaving() { // Another host is to restore the session.
		r.isLast, r.admission = true, lifetime.Always
	}
	return r
}

func (d *departure) mayQueueAgain(ctx context.Context, err error) bool {
	reason := errdefs.ReasonOf(err)
	return (reason == errdefs.QueueTimeout && ctx.Err() == nil) || (reason == errdefs.QueueFull && d.lifecycle.life.Sleep(ctx, moveRetry))
}

// withoutSlot is the rest of run after acquire has failed with err.
func (d *departure) withoutSlot(ctx context.Context, save *Hook, err error) (verdict, error) {
	l, s := d.lifecycle, d.session
	isAwaited := save != nil || isCapable(d.home, capableWrites) || s.UsesMemory()
	switch {
	case !s.State().IsAt(d.home):
		return overtaken, nil
	case d.reason.takesOff && (isAwaited || d.late == nil):
		return postponed, err
	case d.reason.takesOff: // The close hook alone is left, and no call has to wait for that.
		if n := d.takeOff(); n.Due() {
			d.late.Go(func() { l.runCloseHook(ctx, n, moveHookWait) })
		}
		return departed, nil
	case d.reason.homeEnds:
		d.skipLastStop(err)
		return calledOff, err
	case errdefs.ReasonOf(err) == errdefs.SessionWorkerUnavailable:
		l.logStateLost(s.id, d.home.ID(), err)
		return overtaken, nil
	}
	// The mover may be a node that stops, and reports to nobody.
	l.log.Error("a session isn't moved, because its worker has no free slot for its hooks", "session", s.id, "worker", d.home.ID(), "error", err)
	return postponed, errdefs.Wrap(errdefs.ReasonOf(err), err, "the session stays, since its worker has had no free slot for its hooks")
}

// save runs the save hook, unless that is nil. It returns departed if the departure goes on.
func (d *departure) save(ctx context.Context, s *slot, hook *Hook) (verdict, error) {
	if hook == nil {
		return departed, nil
	}
	l := d.lifecycle
	bounded, cancel := context.WithTimeout(ctx, l.cfg.SaveTimeout)
	defer cancel()
	result, _, err := d.runHook(bounded, s, *hook)
	if !d.session.State().IsAt(d.home) {
		return overtaken, nil
	}
	if err == nil {
		d.saved, err = decodeSaved(result, l.cfg.MaxSaved)
	}
	why := errdefs.ReasonOf(err)
	switch {
	case err == nil:
		return departed, nil
	case outcome.EndedBy(ctx, err) && !d.reason.homeEnds, why == errdefs.Cancelled && d.reason.takesOff:
		return calledOff, errdefs.Wrap(why, err, "the move has ended while the session's save hook ran")
	case why == errdefs.Fenced:
		return postponed, errdefs.Wrap(why, err, "the session stays, since its save hook couldn't run")
	case why == errdefs.Draining:
		return calledOff, errdefs.Wrap(why, err, "the session stays, since its save hook couldn't run")
	case why == errdefs.WorkerCrashed && d.reason.takesOff: // The session loses its home, as in any crash.
		l.Memory.noteMissedHook(d.session)
		return overtaken, nil
	}
	if refusal := d.refusal(err); refusal != nil {
		return refused, refusal
	}
	l.logStateLost(d.session.id, d.home.ID(), err)
	l.Memory.noteMissedHook(d.session)
	return departed, nil
}

// refusal returns an error if the session must stay, because cause would drop what its save hook returns.
func (d *departure) refusal(cause error) error {
	why := errdefs.ReasonOf(cause)
	var knob string
	switch {
	case d.reason.save == saveRequired:
		return cause
	case d.reason.save != saveWithinLimits, d.lifecycle.cfg.MaxSaved <= 0:
		return nil
	case why == errdefs.Deadline:
		knob = "save_timeout"
	case why == errdefs.PayloadTooLarge:
		knob = "max_saved"
	default:
		return nil
	}
	e := errdefs.Wrap(errdefs.Conflict, cause, "the session stays, since its on_session_save exceeds %s", knob)
	e.Hint = "raise " + knob + ", or close the session; a node that stops moves it without what the hook saves"
	return e
}

// takeOff takes the session off its home, if the reason says so. It returns the notice for the home, or nil.
func (d *departure) takeOff() *CloseNotice {
	if !d.reason.takesOff {
		return nil
	}
	n, kept := d.session.LeaveHome(d.saved)
	if !kept {
		d.lifecycle.logStateLost(d.session.id, d.home.ID(), errdefs.New(errdefs.QueueFull, "too much is kept of other sessions already"))
	}
	return n
}

// close runs the close hook of a session that was taken off its home.
func (d *departure) close(ctx context.Context, s *slot, n *CloseNotice) {
	if !n.Due() {
		return
	}
	if d.session.UsesMemory() { // Its resources write their last to that memory, also if the reload's caller has left.
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, CloseHookWait)
	defer cancel()
	hook, err := n.Hook()
	if err == nil {
		_, _, err = d.runHook(ctx, s, hook)
	}
	if err != nil {
		d.lifecycle.logNotTold(d.session.id, d.home, err)
		d.lifecycle.Memory.noteMissedHook(d.session)
	}
}

// endResources runs the stop hook. If the session stays after all, its next call makes its resources anew.
func (d *departure) endResources(ctx context.Context, s *slot, record driver.Session) {
	var cancel context.CancelFunc
	if d.reason.homeEnds {
		ctx, cancel = s.untilCut(ctx)
	} else { // The mover's deadline doesn't cut that code short.
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), d.lifecycle.cfg.SaveTimeout)
	}
	defer cancel()
	_, hasBegun, err := d.runHook(ctx, s, Hook{Name: stopHook, Session: record.ID, Epoch: record.Epoch, Local: record.Local()})
	switch {
	case err == nil:
	case hasBegun, !d.reason.homeEnds:
		d.lifecycle.logNotTold(d.session.id, d.home, err)
		d.lifecycle.Memory.noteMissedHook(d.session)
	default:
		d.skipLastStop(err)
	}
}

// skipLastStop reports a stop hook that couldn't begin on a worker that is about to end. If that worker is alive, its
// last checkpoint says which resources haven't ended.
func (d *departure) skipLastStop(err error) {
	d.lifecycle.logNotTold(d.session.id, d.home, err)
	if errdefs.ReasonOf(err) == errdefs.WorkerCrashed || workerHasEnded(d.home) {
		d.lifecycle.Memory.noteMissedHook(d.session)
	}
}

// runHook runs a hook. If that is cancelled, runHook also awaits its stop.
func (d *departure) runHook(ctx context.Context, s *slot, hook Hook) (result []byte, hasBegun bool, err error) {
	run, err := s.start(ctx, hook.Call(ctx, s.call.ID))
	if err != nil {
		return nil, false, err
	}
	d.lifecycle.Memory.beginLastHook(d.session)
	defer s.awaitStop()
	result, err = s.finish(ctx, hook.Name, run)
	return result, true, err
}

// decodeSaved reads the result of a save hook, and fails when it has more than most bytes.
func decodeSaved(result []byte, most int) (saved []byte, err error) {
	if err = msgpack.Unmarshal(result, &saved); err != nil {
		return nil, err
	}
	if len(saved) > most {
		return nil, errdefs.New(errdefs.PayloadTooLarge, "%d bytes were saved; at most %d", len(saved), most)
	}
	return saved, nil
}

// logStateLost logs that a session goes on without what its home holds of it.
func (l *Lifecycle) logStateLost(id driver.SessionID, home driver.WorkerID, why error) {
	l.log.Error("a session moves without what its worker holds of it", "session", id, "worker", home, "error", why)
}
