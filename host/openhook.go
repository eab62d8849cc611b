package host

import (
	"context"
	"errors"
	"strings"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/callread"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// runOpenHook runs the hook that is due before the first call on a session's home, in the
// slot of that call. If the hook fails, the call isn't started.
//
// An attempt along with an error is a hook that hasn't stopped yet. It holds the call's
// slot, turn and place in the gate until it has.
func (c *Call) runOpenHook(ctx context.Context, turn *sessions.Turn, g *pool.Grant) (a *attempt, err error) {
	if !turn.HookDue() {
		return nil, nil
	}
	hasRun := false // The adapter may lack the hook, or another call may run it.
	err = turn.RunHook(ctx, g, func(h sessions.Hook, over func()) (running bool, err error) {
		hasRun = true
		a, err = c.hook(ctx, turn, g, h)
		if a != nil {
			a.onRelease = over
		}
		return a != nil, err
	})
	if err == nil && hasRun {
		c.host.memory.HookEnded(turn)
	}
	return a, err
}

// hook runs a hook on the call's worker. An attempt along with an error is a hook that
// hasn't stopped yet.
func (c *Call) hook(ctx context.Context, turn *sessions.Turn, g *pool.Grant, h sessions.Hook) (*attempt, error) {
	p := g.Pool()
	took := errdefs.New(errdefs.Deadline, "it took longer than start_timeout, %s,", p.Config().StartTimeout)
	bounded, cancel := context.WithTimeoutCause(ctx, p.Config().StartTimeout, took)
	defer cancel()
	_, a, err := c.hookInSlot(bounded, turn, g, h)
	return a, err
}

// hookInSlot runs a hook in the slot g until ctx ends, and returns its result. An attempt
// along with an error is a hook that hasn't stopped yet.
func (c *Call) hookInSlot(ctx context.Context, turn *sessions.Turn, g *pool.Grant, h sessions.Hook) ([]byte, *attempt, error) {
	a := &attempt{call: c, grant: g, turn: turn, began: c.host.clock(), isHook: true}
	var err error
	a.run, err = g.Worker().Start(ctx, h.Call(ctx, c.id))
	if err != nil {
		return nil, nil, c.notStarted(ctx, g, err)
	}
	result, err := lastOf(ctx, a.run)
	if err == nil {
		return result, nil, nil
	}
	a.grant.NoteCrash(err)
	err = hookFailed(h.Name, g.Pool(), g.Member(), err)
	if pool.IsDone(a.run.Done()) {
		return nil, nil, err
	}
	return nil, a, err
}

// lastOf returns the result of a run. When ctx ends first, it cancels the run, which may go
// on for a while.
func lastOf(ctx context.Context, run driver.Running) ([]byte, error) {
	m, err := callread.Result(ctx, run, nil)
	if err != nil {
		var own *errdefs.Error
		if errdefs.FromContext(err) && !errors.As(err, &own) {
			err = errdefs.Ended(ctx, "while the hook ran")
		}
		run.Cancel(err)
		return nil, err
	}
	return m.Payload, nil
}

// hookFailed is the error of a call whose hook has failed. The call itself hasn't run.
func hookFailed(hook string, p *pool.Pool, m *pool.Member, err error) error {
	e := *errdefs.Of(err)
	p.CheckException(m, &e)
	if hook != sessions.LoadHook { // That is the SDK's own, and its errors say what they are about.
		e.Message = driver.HookMethod(hook) + ": " + e.Message
	}
	e.MayHaveRun, e.Ran = false, false
	const notRun = "the tool hasn't run" // Python's client reads these words.
	precedesTool := hook == driver.HookOpen || hook == driver.HookRestore || hook == sessions.LoadHook
	if precedesTool && !strings.Contains(e.Hint, notRun) {
		e.Hint = strings.TrimPrefix(e.Hint+"; "+notRun, "; ")
	}
	return &e
}
