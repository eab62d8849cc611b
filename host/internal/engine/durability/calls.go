package durability

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Pending is a checkpoint that a call's answer waits for.
type Pending struct {
	done chan struct{}
	err  error // set before done is closed

	concurrent Session // nil: the session runs one call at a time
	inWorker   time.Duration
}

// TimeInWorker returns how much of the call's run its worker has spent on the checkpoint. It's zero for a nil Pending.
func (p *Pending) TimeInWorker() time.Duration {
	if p == nil {
		return 0
	}
	return p.inWorker
}

// Wait blocks until the checkpoint is stored, has failed, or ctx ends. Any error that Wait returns tells the caller that
// the tool has run nevertheless. On a nil Pending, Wait returns nil at once.
func (p *Pending) Wait(ctx context.Context) error {
	if p == nil {
		return nil
	}
	select {
	case <-p.done:
		return p.explain(p.err)
	case <-ctx.Done():
		return p.explain(notStored(errdefs.Ended(ctx, "while the checkpoint was written")))
	}
}

// explain adds a hint to a missed deadline if other calls of the session are running, since the checkpoint waits for those.
func (p *Pending) explain(err error) error {
	if p.concurrent == nil || errdefs.ReasonOf(err) != errdefs.Deadline || p.concurrent.Use(time.Now()).Running == 0 {
		return err
	}
	e := *errdefs.Of(err)
	e.Hint = "a call that has asked for the memory, even to read it, waits until no other such call of its session runs; " +
		"keep progress and flags in ctx.session.state, or set session_durability: async; " + e.Hint
	return &e
}

// Unanswered tells a session's worker that a call's caller got an error from the host instead of the worker's result. The
// worker needs to know, since the undelivered result may have carried a notice for the caller. Only a worker that serves
// this session alone is told. Unanswered returns once the message is sent.
func (k *Keeper) Unanswered(id driver.SessionID, call string) {
	d := k.dictOf(id)
	if d == nil || !d.hasOwnWorker() {
		return
	}
	w := d.member.Worker()
	if w == nil {
		return
	}
	sent := make(chan struct{})
	send := func() {
		defer close(sent)
		k.tellWithheld(k.life, d, w, call)
	}
	if k.lifetime.Background(send) {
		<-sent
	}
}

// FirstHookEnded records that a session's open hook or restore hook has succeeded. It can't leave this to Ended, since the
// call that follows the hook may never run. The open hook counts as a change of the memory. The restore hook counts as a
// change only if there is no checkpoint yet; otherwise the session's next worker simply runs the hook again on the
// existing checkpoint.
func (k *Keeper) FirstHookEnded(id driver.SessionID, isOpenHook bool) {
	d := k.dictOf(id)
	if d == nil {
		return
	}
	if row, _ := k.records.Row(d.id); isOpenHook || row.Manifest.IsZero() {
		d.noteFirstHook(hookCounted)
		d.noteChange(time.Now())
	} else {
		d.noteFirstHook(hookUncounted)
	}
}

// EndedCall is a call that has ended on its worker.
type EndedCall struct {
	Grant     *pool.Grant
	Run       driver.Run
	Tool      string
	Deadline  time.Time
	ArrivedAt time.Time
	Took      time.Duration // the run
	HasOpened bool          // the open hook has run for the call, so the memory may have changed even if the tool hasn't begun
}

// Ended counts a call as a change of its session's memory, and starts a checkpoint if one is due. The call still has the
// session's turn, so the checkpoint comes before the next call. Ended doesn't block. It returns the checkpoint that the
// answer must wait for, or nil.
//
// A call that hasn't asked for the memory waits for no checkpoint. It still counts as a change, since it may have reached
// an object of the dict through a reference that an earlier call has kept.
func (k *Keeper) Ended(s Session, c EndedCall) *Pending {
	d, g := k.dictOf(s.ID()), c.Grant
	if d == nil || d.member != g.Member() {
		return nil
	}
	hasAsked := d.askers.noteEnd(c)
	if !mayHaveChanged(c.Run) && (!c.HasOpened || poolset.WorkerHasEnded(d.member)) {
		return nil
	}
	now, settings := time.Now(), d.settings()
	if !hasAsked {
		d.noteChange(now)
		return nil
	}
	made, previous := d.noteChangeAfter(1, now)
	p, isNested := &Pending{}, g.Lineage().Has(s.ID())
	if s.State().Record.Concurrent {
		p.concurrent = s
	}
	if attached := attachedTo(c); attached != nil {
		covers := made.changes
		if isNested || (p.concurrent != nil && !previous.Before(c.ArrivedAt)) {
			covers = 0 // A call that overlaps this one may have ended after the checkpoint, and yet have been counted first.
		}
		d.noteAttached(attached, covers, isNested)
		p.inWorker = attached.tookAtMost(c.Took)
	}
	// A call that is nested in another call of the same session can't wait for a checkpoint, because the checkpoint needs
	// the outer call to end first. The outer call waits for the checkpoint instead.
	if (settings.Sync || d.holdsAnswers()) && !isNested {
		k.count.toolTime.Add(int64(c.Took - p.inWorker))
		k.saveForAnswer(s, d, made, c.Deadline, p)
		return p
	}
	if !d.askers.areTracked.Load() && d.isDue(now, settings.Interval) && !d.hasJob.Swap(true) {
		k.saveInGap(s, d, g)
	}
	return nil
}

// mayHaveChanged reports whether a call may have changed a dict that still exists: the call's tool has begun, and its
// worker hasn't died.
func mayHaveChanged(run driver.Run) bool {
	if run == nil {
		return false
	}
	err := run.End()
	switch reason := errdefs.ReasonOf(err); {
	case err == nil:
		return true
	case reason == errdefs.WorkerCrashed, reason == errdefs.WorkerHung:
		return errdefs.Of(err).Ran // If the tool has run, it has only passed on another worker's error.
	}
	return !errors.Is(err, driver.ErrRevoked) && !calls.NeverReached(err) && !errdefs.Of(err).NotBegun
}

// saveForAnswer starts a checkpoint that includes all changes counted in made. The call's answer waits for p.
func (k *Keeper) saveForAnswer(s Session, d *dict, made progress, deadline time.Time, p *Pending) {
	p.done = make(chan struct{})
	began := time.Now().Add(-p.inWorker)
	var save func(context.Context) error
	if p.concurrent != nil && d.askers.areTracked.Load() {
		pass := s.ShareTurn()
		save = func(ctx context.Context) error {
			defer pass()
			return k.saveAfterAskers(ctx, d, made, deadline)
		}
	} else {
		turn := turnWait{s.ReserveTurn(), deadline}
		save = func(ctx context.Context) error { return k.saveUntil(ctx, s, d, made, turn) }
	}
	finish := func(ctx context.Context) {
		defer close(p.done)
		p.err = save(ctx)
		k.count.checkpointTime.Add(int64(time.Since(began)))
	}
	if !k.lifetime.Background(func() { finish(k.life) }) {
		ended, cancel := context.WithCancelCause(k.life)
		cancel(driver.Draining())
		finish(ended)
	}
}

// turnWait is a reservation of a session's turn, with the deadline for getting the turn.
type turnWait struct {
	await func(context.Context) error
	until time.Time
}

func (t turnWait) take(ctx context.Context) error {
	ctx, cancel := context.WithDeadline(ctx, t.until)
	defer cancel()
	return t.await(ctx)
}

// saveUntil tries up to maxTries times to store a checkpoint that includes all changes counted in made. It returns the
// error for the call that waits for this checkpoint, or nil.
func (k *Keeper) saveUntil(ctx context.Context, s Session, d *dict, made progress, turn turnWait) error {
	for try := 1; ; try++ {
		err := turn.take(ctx)
		if err == nil {
			err = k.saveInTurn(ctx, s, d)
		}
		if isOver, err := d.outcome(made, try, err); isOver {
			return err
		}
		turn.await = s.ReserveTurn()
	}
}

// outcome reports whether a call stops waiting after an attempt at a checkpoint has ended with err, and returns the
// call's error if so.
func (d *dict) outcome(made progress, try int, err error) (isOver bool, _ error) {
	switch {
	case d.isSaved(made):
		return true, refuseLeftOut(d)
	case err == nil:
		return true, notStored(errdefs.New(errdefs.WorkerCrashed, "worker %s has ended", d.member.ID()))
	case try == maxTries || (!mayTryAgain(err) && !d.mayRelay(err)):
		return true, notStored(err)
	}
	return false, nil
}

// saveOrPostpone runs saveInTurn for a background job.
func (k *Keeper) saveOrPostpone(ctx context.Context, s Session, d *dict) {
	d.gap = gapSearch{}
	d.postponeAfter(k.saveInTurn(ctx, s, d))
}

// postponeAfter delays the dict's next job if a background checkpoint has failed with err, unless the worker was only
// busy, or another node may still accept the checkpoint.
func (d *dict) postponeAfter(err error) {
	if err != nil && !errors.Is(err, errInUse) && errdefs.ReasonOf(err) != errdefs.WorkerBusy && !d.mayRelay(err) {
		d.postpone()
	}
}

// notStored returns the error for a call whose tool has run, but whose checkpoint has failed.
func notStored(cause error) error {
	e := *errdefs.Of(cause)
	e.Message = "the tool has run, but the session's memory isn't stored: " + e.Message
	e.MayHaveRun, e.Ran, e.NotBegun = true, true, false
	switch {
	case e.Hint != "":
	case e.Reason == errdefs.SessionNotFound:
		e.Hint = "the session was closed meanwhile, or its worker has dropped the memory"
	default:
		e.Hint = "the call's changes stay for as long as its worker lives, so look before you repeat it"
	}
	return &e
}

// refuseLeftOut returns an error if the pool has sync durability and the dict's last checkpoint lacks keys that couldn't
// be pickled. Otherwise it returns nil.
func refuseLeftOut(d *dict) error {
	leftOut := d.keysLeftOut()
	if len(leftOut) == 0 || !d.settings().Sync {
		return nil
	}
	e := errdefs.New(errdefs.InvalidResult, "%s: %s", checkpoint.LeftOutText, describeLeftOut(leftOut))
	e.Public = checkpoint.LeftOutText
	e.Hint = "the last complete checkpoint is kept, and no later change is stored until a call has removed these values; keep such objects in a resource of the session"
	e.MayHaveRun, e.Ran = true, true
	return e
}
