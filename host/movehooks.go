package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/lossless"
	"github.com/snakepit-go/snakepit/host/internal/outcome"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// runHooks returns what the home's save hook returns. It waits for a slot of the home for as long as its mover
// does. What an earlier home saved, and this home hasn't restored yet, is passed on as it is. After an error
// the session stays.
//
// It also ends the resources of a session with memory, since their last code may write to the memory. If the
// session stays, its next call makes them anew.
func (m *move) runHooks(ctx context.Context, s sessions.State) ([]byte, error) {
	save, saver, saved := m.session.SaveHook(s)
	p, home := m.host.worker(s.Record.Home)
	if home == nil || !s.IsAt(home) {
		return saved, nil
	}
	hasResources := m.session.UsesMemory() && isCapable(home, capableStop) && !m.session.Busy()
	if saver == nil && !hasResources {
		return saved, nil
	}
	hooks, err := m.awaitSlot(ctx, p, home)
	if hooks == nil {
		return saved, err
	}
	defer hooks.release()
	if saver != nil {
		saved, err = m.save(ctx, hooks, save)
		if err != nil {
			return nil, err
		}
	}
	if hasResources {
		m.endResources(context.WithoutCancel(ctx), hooks, home) // The mover's deadline doesn't cut that code short.
	}
	return saved, nil
}

// save runs the save hook. If the hook itself fails, the session moves without saved bytes.
func (m *move) save(ctx context.Context, hooks *slotHooks, hook sessions.Hook) (saved []byte, err error) {
	result, err := hooks.run(ctx, hook, m.host.cfg.SaveTimeout)
	if outcome.EndedBy(ctx, err) {
		return nil, errdefs.Wrap(errdefs.ReasonOf(err), err, "the move has ended while the session's save hook ran")
	}
	reason := errdefs.ReasonOf(err)
	if (reason == errdefs.Fenced || reason == errdefs.Draining) && !errdefs.MayHaveRun(err) {
		return nil, errdefs.Wrap(reason, err, "the session stays, since its save hook couldn't run")
	}
	if err == nil {
		saved, err = m.host.decodeSaved(result)
	}
	if err == nil {
		return saved, nil
	}
	if refusal := m.refuseLoss(ctx, err); refusal != nil {
		return nil, refusal
	}
	m.host.logStateLost(m.from.ID, m.from.Home, err)
	m.host.memory.NoteMissedHook(m.session)
	return nil, nil
}

// refuseLoss returns an error if the session must stay, because a limit of the host would drop what its save hook returns.
func (m *move) refuseLoss(ctx context.Context, cause error) error {
	var knob string
	switch reason := errdefs.ReasonOf(cause); {
	case !lossless.IsRequired(ctx), m.host.cfg.MaxSaved <= 0:
		return nil
	case reason == errdefs.Deadline:
		knob = "save_timeout"
	case reason == errdefs.PayloadTooLarge:
		knob = "max_saved"
	default:
		return nil
	}
	e := errdefs.Wrap(errdefs.Conflict, cause, "the session stays, since its on_session_save exceeds %s", knob)
	e.Hint = "raise " + knob + ", or close the session; a node that stops moves it without what the hook saves"
	return e
}

// awaitSlot gives nil and no error if the home has died.
func (m *move) awaitSlot(ctx context.Context, p *pool.Pool, home *pool.Member) (*slotHooks, error) {
	const patience = 20 * time.Millisecond
	hook := sessions.Hook{Name: driver.HookSave, Session: m.from.ID}
	run := hookRun{Hook: hook, pool: p, home: home, priority: driver.PriorityHigh}
	defer time.AfterFunc(patience, m.makeWay).Stop() // The sessions of other workers can move meanwhile.
	c, slot, err := m.host.hookSlot(ctx, run)
	for m.mayQueueAgain(ctx, err) {
		c, slot, err = m.host.hookSlot(ctx, run)
	}
	switch {
	case err == nil:
		return &slotHooks{m.host, m.session, c, slot, alsoWhileDraining}, nil
	case errdefs.ReasonOf(err) == errdefs.SessionWorkerUnavailable:
		m.host.logStateLost(m.from.ID, home.ID(), err)
		return nil, nil
	}
	// The mover may be a node that stops, and reports to nobody.
	m.host.log.Error("a session isn't moved, because its worker has no free slot for its hooks", "session", m.from.ID, "worker", home.ID(), "error", err)
	return nil, errdefs.Wrap(errdefs.ReasonOf(err), err, "the session stays, since its worker has had no free slot for its hooks")
}

func (m *move) mayQueueAgain(ctx context.Context, err error) bool {
	reason := errdefs.ReasonOf(err)
	return (reason == errdefs.QueueTimeout && ctx.Err() == nil) || (reason == errdefs.QueueFull && m.host.sleep(ctx, moveRetry))
}

func (m *move) endResources(ctx context.Context, hooks *slotHooks, home *pool.Member) {
	if hooks.slot != nil {
		_, err := hooks.run(ctx, stopHookOf(m.from), m.host.cfg.SaveTimeout)
		m.host.logNotTold(&sessions.CloseNotice{Session: m.from.ID, Home: home}, err)
		m.host.noteFailedHook(m.session, err)
	} else if !m.session.Busy() { // The save hook was cancelled, and has taken the slot with it.
		ctx, cancel := context.WithTimeout(ctx, m.host.cfg.SaveTimeout)
		defer cancel()
		m.host.runStopHook(ctx, home.Pool(), home, m.session)
	}
}
