package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxOldSandboxes is how many workers a call waits for, if each has lost a path by the time it's granted.
const maxOldSandboxes = 3

// cutGrace precedes CancelGrace for a stream that the host has cut for an old sandbox. No caller has asked for that, so a
// slow step of its tool mustn't get the worker killed, with the other sessions there.
const cutGrace = time.Minute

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
