package host

import (
	"cmp"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/calllog"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// clock is the time since the host's epoch, and never zero. It's read three times a call;
// time.Now would cost twice as much.
func (h *Host) clock() time.Duration { return time.Since(h.epoch) }

// countStart counts an attempt at its worker, and a call's first attempt also at its pool.
func (a *attempt) countStart() {
	c := a.call
	a.began = c.host.clock()
	if c.tries.revoked {
		a.grant.CountRestart()
		return
	}
	first := c.began == 0
	if first {
		c.began = a.began
	}
	a.grant.CountStart(first, a.began-c.arrived)
}

// countError counts an attempt's error at its worker.
func (a *attempt) countError(err error) {
	if a != nil && a.grant != nil {
		a.grant.CountError(errdefs.ReasonOf(err))
	}
}

// countRun counts the time for which the attempt had a slot.
func (a *attempt) countRun() { a.grant.CountRun(a.began, a.call.host.clock(), a.call.host.epoch) }

// countInput counts a chunk that the caller has sent.
func (c *Call) countInput(payload []byte) {
	if p := c.target.pool; p != nil {
		p.Calls().Input(len(payload))
	}
}

// countOutput counts a message that the caller has received.
func (c *Call) countOutput(m driver.Message) {
	if p := c.target.pool; p != nil {
		p.Calls().Output(len(m.Payload))
	}
}

// record passes a failed or slow call to Config.Record. Stored jobs report their own attempts.
func (c *Call) record(now time.Duration, err error) {
	isSlow := now-c.arrived >= calllog.MinSlow && c.op.MayRun()
	if (err == nil && !isSlow) || c.host.cfg.Record == nil || jobs.IsRunID(c.id) {
		return
	}
	began := c.began
	if began == 0 && c.attempt.Load() != nil { // A host tool has no queue, and another node's queue isn't known here.
		began = c.arrived
	}
	began = cmp.Or(began, now)
	checkpoint := min(time.Duration(c.checkpointTime.Load()), now-began)
	c.host.cfg.Record(calllog.Call{
		Where: c.where(), Identity: c.req.Identity, QueueName: c.req.Caller, Err: err,
		Queue: began - c.arrived, Tool: now - began - checkpoint, Checkpoint: checkpoint,
	})
}

// namesRelay reports whether the call is a message to an MCP server. Users haven't made such a call, and its
// sender cancels it as soon as another node has answered. So no figure, list or trace has it.
func (c *Call) namesRelay() bool { return c.req.Pool == "" && toolhints.IsRelay(c.req.Tool) }
