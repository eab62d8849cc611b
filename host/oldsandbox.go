package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// oldHomePause is how long a call waits before it looks again whether its session has left a home with an old sandbox.
const oldHomePause = 10 * time.Millisecond

// maxOldSandboxes is how many workers a call waits for, if each has lost a path by the time it's granted.
const maxOldSandboxes = 3

// cutGrace precedes CancelGrace for a stream that the host has cut for an old sandbox. No caller has asked for that, so a
// slow step of its tool mustn't get the worker killed, with the other sessions there.
const cutGrace = time.Minute

// leaveOldHome waits until the call's session isn't bound to a worker whose sandbox has missed a replaced path.
// It returns the turn that the call has then. After an error the call has none.
func (c *Call) leaveOldHome(ctx context.Context, turn *sessions.Turn, t *pool.Ticket) (*sessions.Turn, error) {
	p := c.target.pool
	if turn == nil || p.Config().Settings.Sandbox == "" {
		return turn, nil
	}
	mustLeave, err := p.MustLeaveHome(ctx, turn.Placement(), t)
	for mustLeave {
		if turn, err = turn.StepBack(ctx, t); err != nil {
			return nil, err
		}
		if !pool.Sleep(ctx, oldHomePause) {
			err = errdefs.Ended(ctx, "while its session left a worker with an old sandbox")
			break
		}
		mustLeave, err = p.MustLeaveHome(ctx, turn.Placement(), t)
	}
	if err != nil {
		turn.Pass()
		return nil, err
	}
	return turn, nil
}

// checkSandbox replaces a chunk, a result or a tool's error by conflict, if the tool may have missed a replaced path.
func (a *attempt) checkSandbox(ctx context.Context, m driver.Message, ended error) (driver.Message, error) {
	if a.grant == nil || m.Progress != nil || (ended != nil && !isOfTool(ended)) {
		return m, ended
	}
	err := a.grant.CheckSandboxAfter(ctx)
	if err == nil {
		return m, ended
	}
	if m.Release != nil {
		m.Release()
	}
	a.wasCut.Store(true)
	a.run.Cancel(err)
	return driver.Message{}, err
}

// awaitCutStream waits until such a stream's tool has stopped, for at most cutGrace, and not beyond the call's deadline.
func (a *attempt) awaitCutStream() {
	if a.wasCut.Load() {
		a.awaitStop(min(cutGrace, time.Until(a.call.ctx.deadline)))
	}
}

func isOfTool(err error) bool {
	reason := errdefs.ReasonOf(err)
	return reason == errdefs.ToolError || reason == errdefs.PythonException
}
