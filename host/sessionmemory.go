package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// CheckpointTrial chooses the checkpoints on which a pool's new code is tried. It's for the deploys of this module.
func (h *Host) CheckpointTrial(ctx context.Context, pool string) *durability.Trial {
	return h.sessions.Memory.NewTrial(ctx, pool, h)
}

// CheckCheckpointRoom fails if sessions of a pool would lose calls with their workers, since no node has room for their
// checkpoints. It's for the deploys of this module.
func (h *Host) CheckCheckpointRoom(ctx context.Context, pool string) error {
	return h.sessions.Memory.CheckRoom(ctx, pool)
}

// SaveBacklog says what the cluster's nodes have yet to save. It's for the assembly.
func (h *Host) SaveBacklog(ctx context.Context) checkpoint.Backlog {
	return h.sessions.SaveBacklog(ctx)
}

// offerSessionTools adds the built-in tools by which workers reach the state and the memory of their sessions.
func (h *Host) offerSessionTools() {
	s := h.sessions
	h.tools.BuiltIn(driver.Tool{Name: driver.StateGet, Description: "Gives the state of the calling tool's session.", Idempotent: true}, s.GetState)
	h.tools.BuiltIn(driver.Tool{Name: driver.StateSet, Description: "Changes the state of the calling tool's session."}, s.SetState)
	h.tools.BuiltIn(driver.Tool{Name: durability.OpenTool, Description: "Says where the memory of the calling tool's session is."}, s.Memory.Open)
	h.tools.BuiltIn(driver.Tool{Name: durability.HoldTool, Description: "Records that the calling worker has its session's memory."}, s.Memory.Hold)
}

// session is the attempt's session on this node, or nil.
func (a *attempt) session() *sessions.Entry {
	if a.turn != nil || a.call.req.Session == "" {
		return a.turn.Entry()
	}
	return a.call.host.sessions.Find(a.call.req.Session) // The call is one of an earlier host.
}

// endInMemory counts the attempt's end in its session's memory. It returns the checkpoint that the answer waits for, or nil.
func (a *attempt) endInMemory(s *sessions.Entry) *durability.Pending {
	c, h := a.call, a.call.host
	took, _ := a.grant.SlotTime(a.began, h.clock(), h.epoch)
	p := h.sessions.Memory.Ended(s.Durable(), durability.EndedCall{
		Grant: a.grant, Run: a.onWorker, Tool: c.req.Tool, Deadline: c.ctx.deadline, ArrivedAt: h.epoch.Add(c.arrived), Took: took, HasOpened: a.turn.HasOpened(),
	})
	if p != nil && c.span != nil {
		a.checkpointSpan = c.span.Child("checkpoint")
		a.checkpointSpan.Start = a.checkpointSpan.Start.Add(-p.TimeInWorker())
	}
	return p
}

// awaitCheckpoint holds the end of a call back until its session's memory is stored, if the session asks for
// that. A failed checkpoint replaces the tool's outcome, also its error, since the caller would take that outcome for stored.
func (a *attempt) awaitCheckpoint(ctx context.Context, m driver.Message, ended error) (driver.Message, error) {
	if a.grant == nil || !pool.IsDone(a.run.Done()) {
		return m, ended
	}
	a.release()
	waitBegan := a.call.host.clock()
	err := a.checkpoint.Wait(ctx)
	a.call.checkpointTime.Store(int64(a.checkpoint.TimeInWorker() + a.call.host.clock() - waitBegan))
	if span := a.checkpointSpan; span != nil {
		a.checkpointSpan = nil
		span.Finish(errdefs.Where{}, err)
	}
	if err == nil || (ended != nil && !isOutcome(ended)) {
		return m, ended
	}
	if ended != nil {
		err = withErrorOfTool(err, ended)
	}
	if m.Release != nil {
		m.Release()
	}
	return driver.Message{}, a.call.locate(err)
}

// isOutcome reports whether a tool has ended by itself with err.
func isOutcome(err error) bool {
	e := errdefs.Of(err)
	return isOfTool(err) || (e.Ran && e.Reason != errdefs.Deadline && e.Reason != errdefs.Cancelled)
}

// withErrorOfTool adds a tool's error to that of its checkpoint. Tokens learn only that the tool has failed.
func withErrorOfTool(ofCheckpoint, ofTool error) error {
	const also = "; the tool has failed too"
	e, failed := *errdefs.Of(ofCheckpoint), errdefs.Of(ofTool)
	e.Public = e.PublicText() + also
	e.Message += also + ": " + failed.Message
	return &e
}

// noteUnanswered tells the session's worker that the caller gets err, and no result. A tool's error or refusal has
// replaced none, and the worker might take the notice for that of an earlier call with the same id.
// Once this host takes no more work it tells nothing, since the next host may deliver the result.
func (a *attempt) noteUnanswered(err error) {
	if err == nil || a.grant == nil || isOfTool(err) || errdefs.ReasonOf(err) == errdefs.InvalidArguments {
		return
	}
	if s := a.session(); s.UsesMemory() {
		a.call.host.sessions.Memory.Unanswered(s.ID(), a.call.id)
	}
}
