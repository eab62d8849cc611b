package tables

import (
	"time"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// maxSkew is by how many seconds the wall clocks of two nodes may differ after a stop of all nodes.
const maxSkew = 60

// nextSecond advances the clock from what this node saw a second ago; nil: there is nothing to do.
func (w *ClaimWriter) nextSecond(seen ClaimClock) *snakepitv1.AdvanceClaimClock {
	if _, live := w.cfg.Table.Clock(); live == 0 || !w.cfg.Leads() {
		return nil
	}
	return &snakepitv1.AdvanceClaimClock{From: seen.Now, Seconds: 1}
}

// downtime advances the clock by the time in which no node ran, if this node leads from its start. Only
// the wall clock knows that time. Without it, yesterday's ids would still be claimed.
func (w *ClaimWriter) downtime() *snakepitv1.AdvanceClaimClock {
	c, live := w.cfg.Table.Clock()
	away := time.Now().Unix() - c.Written - 1 // both times are rounded down
	if c.Writer != w.cfg.Self.Node {
		away -= maxSkew
	}
	if live == 0 || away <= 0 || !w.cfg.Leads() {
		return nil
	}
	return &snakepitv1.AdvanceClaimClock{From: c.Now, Writes: c.Writes, Seconds: uint64(away)}
}
