package sessions

import (
	"context"
	"errors"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// homeSlotWait bounds a departure's wait for a slot under waitBriefly. The session's calls are blocked meanwhile.
const homeSlotWait = time.Second

// departure takes a session off a live worker. No other code does that. The caller of run must hold the session's turn.
// The caller is Depart, or code that has more to do within the same turn.
type departure struct {
	lifecycle *Lifecycle
	rules     rules
	session   *Entry
	home      *pool.Member // nil: the session has no home
	makeWay   func()       // called after 20 ms without a slot under waitPatiently; may be nil

	// needsSaved calls the departure off, with the verdict nothingSaved, unless the save hook gives bytes.
	needsSaved   bool
	isAfterClose bool // the home's pool takes no more calls
	skipsEndHook bool // only the save hook runs

	saves bool   // the save hook is due
	saved []byte // the save hook's result, for the next home's restore hook; nil: nothing was saved
}

// verdict is the outcome of a departure. noSlot, noLease, calledOff and refused come with an error, and mean that the
// session hasn't left its home.
type verdict int

const (
	departed     verdict = iota
	overtaken            // the session has ended, moved or lost its home, or can't go on at another worker
	noSlot               // the home has granted no slot for the hooks
	noLease              // the node has no lease now
	calledOff            // the host is stopping, or the context has ended
	nothingSaved         // see departure.needsSaved
	refused              // the save hook has failed, and the save rule makes the session stay
)

// Depart makes a session of this node leave its worker, and reports whether the session left. If the session has saved
// bytes or strict affinity, Depart gives it a new home at once, which may be the same worker. Depart blocks, and may wait
// for the session's calls, so those calls must not wait for Depart.
//
// Depart returns false without an error if the session has no live home, is in use when the reason needs it idle, or is
// strict and can't be restored. Errors: draining; fenced; those of the waits for the turn and a slot; those of a save hook
// that the reason requires.
func (l *Lifecycle) Depart(ctx context.Context, id driver.SessionID, why Reason) (hasLeft bool, err error) {
	if !why.homeEnds {
		if !l.enterUnlessEnding() {
			return false, driver.Draining()
		}
		defer l.life.Exit()
	}
	s := l.Find(id)
	if s == nil {
		return false, nil
	}
	switch err := l.takeTurn(ctx, s, why.turn); {
	case errors.Is(err, errTooBusy):
		return false, nil
	case err != nil:
		return false, err
	}
	d := departure{lifecycle: l, rules: why.rules(), session: s, home: s.State().home}
	v, err := d.run(ctx)
	if v == departed && why.keepsHome && d.saves {
		d.keepForLastCheckpoint(ctx)
	}
	s.PassUnused()
	if v == departed && s.NeedsHome() {
		l.findHome(ctx, s)
	}
	return v == departed, err
}

// enterUnlessEnding registers work that a stop or an upgrade must wait for, until the caller calls Lifetime.Exit. It
// returns false, and registers nothing, if a stop or an upgrade has begun. Departures need it because the next host
// couldn't finish a departure whose hooks have already run.
func (l *Lifecycle) enterUnlessEnding() bool {
	if l.life.Enter(lifetime.WhileServing) != nil {
		return false
	}
	if l.life.IsLeaving() {
		l.life.Exit()
		return false
	}
	return true
}

// run performs the departure: it checks the session, gets a slot of the home, runs the save hook, and then the close
// hook or the stop hook.
//
// run takes no checkpoint of the session's memory. A stop or a reload checkpoints many sessions at once afterwards, under
// one deadline, and a move takes its checkpoint before it records the new owner.
func (d *departure) run(ctx context.Context) (verdict, error) {
	at, err := d.session.Await(ctx)
	if err != nil {
		return calledOff, err
	}
	v, err := d.check(ctx, at)
	saveHook, saver, unrestored := d.session.SaveHook(at)
	d.saved = unrestored // Pass on bytes that an earlier home saved and no home has restored, even if there's no home now.
	if v != departed {
		return v, err
	}
	d.saves = saver != nil && d.rules.save != saveSkipped
	if d.needsSaved && !d.saves {
		return nothingSaved, nil
	}
	hasEndHook := d.hasEndHook()
	if !d.saves && !hasEndHook {
		d.takeOff(ctx)
		return departed, nil
	}
	s, err := d.acquire(ctx)
	switch {
	case err != nil && !d.session.State().IsAt(d.home):
		return overtaken, nil
	case err != nil:
		return noSlot, err
	}
	defer s.release()
	if d.saves {
		if v, err := d.save(ctx, s, saveHook); v != departed {
			return v, err
		}
	}
	if d.needsSaved && len(d.saved) == 0 {
		return nothingSaved, nil
	}
	if d.rules.stores && len(d.saved) > 0 && !d.session.UsesMemory() {
		d.beginMemory(ctx, s, at.Record)
	}
	if d.rules.takesOff {
		d.close(ctx, s, d.takeOff(ctx))
	} else if hasEndHook {
		d.endResources(ctx, s, at.Record)
	}
	return departed, nil
}

// check returns the verdict departed if the departure can begin, and otherwise the verdict that ends it.
func (d *departure) check(ctx context.Context, at State) (verdict, error) {
	if d.home == nil || !at.IsAt(d.home) || (d.rules.takesOff && !d.mayLeave(at)) {
		return overtaken, nil
	}
	// A call left running by an earlier host may not hold the turn yet, so wait for such calls separately.
	if err := d.lifecycle.resumed.Await(ctx, d.session.id); err != nil {
		return calledOff, err
	}
	switch err := d.lifecycle.Owns(at.Record); {
	case errdefs.ReasonOf(err) == errdefs.Fenced:
		return noLease, err
	case err != nil:
		return calledOff, err
	case d.rules.takesOff && !d.home.Pool().Alive(d.home):
		return overtaken, nil
	}
	return departed, nil
}

// mayLeave reports whether the session may be taken off its home.
func (d *departure) mayLeave(at State) bool {
	return at.MayLeave() || (d.rules.freesOwnWorker && d.home.Pool().Config().Settings.PerSession)
}

// hasEndHook reports whether this departure runs the close hook or the stop hook. A session that moves to another node
// gets its close hook only after the move. Such a session gets the stop hook now if it has a memory and no running call,
// so that the checkpoint includes what the session's resources write as they end.
func (d *departure) hasEndHook() bool {
	if d.skipsEndHook {
		return false
	}
	if d.rules.takesOff {
		return d.home.HasHook(driver.HookClose)
	}
	return isCapable(d.home, capableStop) && (d.rules.homeEnds || (d.session.UsesMemory() && !d.session.Busy()))
}

// acquire waits for a slot of the home, in the way that rules.wait prescribes.
func (d *departure) acquire(ctx context.Context) (*slot, error) {
	l, r := d.lifecycle, d.slotRequest()
	r.listed = d.session
	switch d.rules.wait {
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
	if !d.saves && !d.rules.takesOff {
		r.tool = stopHook
	}
	if d.rules.wait == waitAsACall {
		r.priority = driver.PriorityNormal
	}
	if d.rules.homeEnds && (d.lifecycle.life.WasLeaving() || d.isAfterClose) { // Another host is to restore the session.
		r.isLast, r.admission = true, lifetime.Always
	}
	return r
}

func (d *departure) mayQueueAgain(ctx context.Context, err error) bool {
	reason := errdefs.ReasonOf(err)
	return (reason == errdefs.QueueTimeout && ctx.Err() == nil) || (reason == errdefs.QueueFull && d.lifecycle.life.Sleep(ctx, moveRetry))
}

// save runs the save hook, and keeps its result in d.saved. It returns the verdict departed if the departure may continue.
func (d *departure) save(ctx context.Context, s *slot, hook Hook) (verdict, error) {
	l := d.lifecycle
	bounded, cancel := l.withSaveTime(ctx, d.rules)
	defer cancel()
	result, _, err := d.runHook(bounded, s, hook)
	if !d.session.State().IsAt(d.home) {
		return overtaken, nil
	}
	if err == nil {
		d.saved, err = decodeSaved(result, l.maxSaved(d.rules))
	}
	if err == nil && ctx.Err() != nil && !d.rules.homeEnds && !d.rules.takesOff { // The hook has outlasted its move.
		err = errdefs.Ended(ctx, "while the hook ran")
	}
	why := errdefs.ReasonOf(err)
	switch {
	case err == nil:
		// An earlier failure may have marked a session that then stayed. If this write fails, the mark only asks for consent.
		_, _ = l.clearUnsaved(ctx, d.session.State().Record)
		return departed, nil
	// The end of ctx calls the departure off, unless the worker is ending and the session would be lost with it. A
	// cancelled hook also calls off a departure that takes the session off its home.
	case calls.EndedBy(ctx, err) && !d.rules.homeEnds, why == errdefs.Cancelled && d.rules.takesOff:
		return calledOff, errdefs.Wrap(why, err, "the move has ended while the session's save hook ran")
	case why == errdefs.Fenced:
		return noLease, errdefs.Wrap(why, err, "the session stays, since its save hook couldn't run")
	case why == errdefs.Draining:
		return calledOff, errdefs.Wrap(why, err, "the session stays, since its save hook couldn't run")
	case why == errdefs.WorkerCrashed && d.rules.takesOff: // The session loses its home, as in any crash.
		l.Memory.NoteFailedSave(d.home.Pool(), d.session.id)
		l.Memory.NoteLastHook(d.session.Durable(), durability.HookMissed)
		return overtaken, nil
	}
	if refusal := d.refusal(err); refusal != nil {
		return refused, refusal
	}
	d.loseSaved(ctx, err)
	l.Memory.NoteFailedSave(d.home.Pool(), d.session.id)
	l.Memory.NoteLastHook(d.session.Durable(), durability.HookMissed)
	return departed, nil
}

// loseSaved records that the session leaves without its save hook's result.
func (d *departure) loseSaved(ctx context.Context, why error) {
	d.lifecycle.logStateLost(d.session.id, d.home.ID(), why)
	if d.home.HasHook(driver.HookRestore) {
		d.lifecycle.markUnsaved(ctx, d.session)
	}
}

// refusal returns an error if the save rule forbids the session to leave after its save hook has failed with cause.
func (d *departure) refusal(cause error) error {
	why := errdefs.ReasonOf(cause)
	switch {
	case d.rules.save == saveRequired, d.rules.save == saveLastRequired:
		return cause
	case d.rules.save != saveUnlessWaived, d.lifecycle.waivesSaves:
		return nil
	}
	if why == errdefs.WorkerCrashed || (d.rules.homeEnds && !d.home.Pool().Alive(d.home)) {
		return nil // Staying would keep nothing.
	}
	fault, cure := "has failed", "mend the hook"
	switch why { //nolint:exhaustive // the rest are the hook's own errors
	case errdefs.Deadline:
		fault, cure = "exceeds save_timeout", "raise save_timeout"
	case errdefs.PayloadTooLarge:
		fault, cure = "exceeds max_saved", "raise max_saved"
	}
	e := errdefs.Wrap(errdefs.Conflict, cause, "the session stays, since its on_session_save %s", fault)
	if why == errdefs.Deadline && !d.home.Pool().Alive(d.home) {
		e = errdefs.Wrap(errdefs.Conflict, cause, "the session isn't moved, and has lost its worker, since its on_session_save %s and didn't stop", fault)
	}
	e.Hint = cure + ", or close the session; a node with the knob move_without_save moves it without what the hook saves"
	return e
}

// beginMemory gives a session an empty memory, whose checkpoint can then hold the save hook's result.
func (d *departure) beginMemory(ctx context.Context, s *slot, record driver.Session) {
	if !d.lifecycle.Memory.HasStore() {
		return
	}
	bounded, cancel := context.WithTimeout(ctx, d.lifecycle.cfg.SaveTimeout)
	defer cancel()
	const restores = false
	err := s.run(bounded, Hook{Name: loadHook, Session: record.ID, Epoch: record.Epoch, Local: record.Local(), Payload: flag("restores", restores)})
	isCalledOff := ctx.Err() != nil && !d.rules.homeEnds                             // The session stays, and a stop saves it again.
	if err != nil && !isCalledOff && errdefs.ReasonOf(err) != errdefs.ToolNotFound { // That worker's SDK has no memory.
		d.lifecycle.log.Error("what a session's on_session_save has given can't be stored, and ends with this host", "session", record.ID, "error", err)
		if d.rules.homeEnds && d.home.HasHook(driver.HookRestore) {
			d.lifecycle.markUnsaved(ctx, d.session)
		}
	}
}

// keepForLastCheckpoint gives the save hook's result to the checkpoint that follows a stop.
func (d *departure) keepForLastCheckpoint(ctx context.Context) {
	d.lifecycle.Memory.KeepSaved(ctx, d.session.Durable(), d.saved)
	d.session.noteSavedForStop()
}

// takeOff takes the session off its home if rules.takesOff is set. It returns the close notice for that home, or nil.
func (d *departure) takeOff(ctx context.Context) *CloseNotice {
	if !d.rules.takesOff {
		return nil
	}
	n, kept := d.session.LeaveHome(d.saved)
	if !kept {
		d.loseSaved(ctx, errdefs.New(errdefs.QueueFull, "too much is kept of other sessions already"))
	}
	return n
}

// close runs the close hook of a session that was taken off its home.
func (d *departure) close(ctx context.Context, s *slot, n *CloseNotice) {
	if !n.Due() {
		return
	}
	// The session's resources may write to the memory as they end, so the hook must finish even if a reload is cancelled.
	if d.session.UsesMemory() {
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, CloseHookWait)
	defer cancel()
	hook, err := n.Hook()
	if err == nil {
		_, _, err = d.runHook(ctx, s, hook)
	}
	if err != nil {
		d.noteFailedEnd(err)
	}
}

// endResources runs the stop hook. If the session stays after all, its next call creates the session's resources again.
func (d *departure) endResources(ctx context.Context, s *slot, record driver.Session) {
	var cancel context.CancelFunc
	if d.rules.homeEnds {
		ctx, cancel = s.untilCut(ctx)
	} else { // The move's deadline doesn't cancel the hook.
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), d.lifecycle.cfg.SaveTimeout)
	}
	defer cancel()
	_, hasBegun, err := d.runHook(ctx, s, Hook{Name: stopHook, Session: record.ID, Epoch: record.Epoch, Local: record.Local()})
	switch {
	case err == nil:
	case hasBegun, !d.rules.homeEnds:
		d.noteFailedEnd(err)
	default:
		d.lifecycle.noteSkippedStop(d.session, d.home, err)
	}
}

func (d *departure) noteFailedEnd(err error) {
	d.lifecycle.logNotTold(d.session.id, d.home, err)
	d.lifecycle.Memory.NoteLastHook(d.session.Durable(), durability.HookMissed)
}

// runHook runs a hook, and returns its result. If the hook is cancelled, runHook also waits for it to stop.
func (d *departure) runHook(ctx context.Context, s *slot, hook Hook) (result []byte, hasBegun bool, err error) {
	run, err := s.start(ctx, hook.Call(ctx, s.call.ID))
	if err != nil {
		return nil, false, err
	}
	d.lifecycle.Memory.NoteLastHook(d.session.Durable(), durability.HookBegun)
	defer s.awaitStop()
	result, err = s.finish(ctx, hook.Name, run)
	return result, true, err
}

// decodeSaved decodes the result of a save hook. It fails if the number of saved bytes exceeds the limit most.
func decodeSaved(result []byte, most int) (saved []byte, err error) {
	if err = msgpack.Unmarshal(result, &saved); err != nil {
		return nil, err
	}
	if len(saved) > most {
		return nil, errdefs.New(errdefs.PayloadTooLarge, "%d bytes were saved; at most %d", len(saved), most)
	}
	return saved, nil
}

// logStateLost logs that a session loses the data that its home holds, as in a move or a stop.
func (l *Lifecycle) logStateLost(id driver.SessionID, home driver.WorkerID, why error) {
	l.log.Error("a session is left without what its worker holds of it", "session", id, "worker", home, "error", why)
}
