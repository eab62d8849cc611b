package durability

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// firstPatience is how long the first attempt at a checkpoint blocks a concurrent session's new calls, while it waits
	// for the running calls to end.
	firstPatience = 250 * time.Millisecond
	// reportGapAfter is how long a session's overlapping calls may prevent a checkpoint before the Keeper logs an error.
	reportGapAfter = time.Minute
)

// gapSearch tracks the attempts to find a gap: a moment at which no call of a concurrent session runs, so that a
// checkpoint can be taken. Only the goroutine that has set dict.hasJob uses the gapSearch.
type gapSearch struct {
	since      time.Time     // when a wait for a gap first timed out; zero if the last wait found a gap
	patience   time.Duration // the timeout of the last wait
	outlasting []*pool.Grant // the calls that were still running when the last wait timed out
	isReported bool
}

// saveInGap starts a background checkpoint, which blocks the session's new calls until its running calls have ended. The
// argument ended is the slot of the call that has just ended. The caller has set d.hasJob, and saveInGap clears that flag
// when the attempt is over.
func (k *Keeper) saveInGap(s Session, d *dict, ended *pool.Grant) {
	if d.gap.isHopeless(s, ended) {
		k.reportNoGap(d)
		d.hasJob.Store(false)
		return
	}
	done, ok := k.admitCheckpoint(d)
	if !ok {
		d.hasJob.Store(false)
		return
	}
	turn := turnWait{s.ReserveTurn(), time.Now().Add(d.gap.nextPatience(d.member.Pool().Config()))}
	k.lifetime.Go(func() {
		defer d.hasJob.Store(false)
		defer done()
		k.awaitGap(k.life, s, d, turn)
	})
}

func (k *Keeper) awaitGap(ctx context.Context, s Session, d *dict, turn turnWait) {
	err := turn.take(ctx)
	if err == nil {
		k.saveOrPostpone(ctx, s, d)
		return
	}
	if errdefs.ReasonOf(err) == errdefs.Deadline {
		d.gap.outlasting = s.Grants()
		k.reportNoGap(d)
	}
}

// isHopeless reports whether a call that made the last wait for a gap time out is still running. Another wait would then
// probably time out too, and only delay the session's other calls.
func (g *gapSearch) isHopeless(s Session, ended *pool.Grant) bool {
	if len(g.outlasting) == 0 {
		return false
	}
	return slices.ContainsFunc(s.Grants(), func(running *pool.Grant) bool { return running != ended && slices.Contains(g.outlasting, running) })
}

// nextPatience returns the timeout of the next wait for a gap. The timeout doubles after each failed wait, but is at most
// half of queue_timeout, so that the calls that are blocked meanwhile don't fail.
func (g *gapSearch) nextPatience(cfg *pool.Config) time.Duration {
	g.patience = min(max(2*g.patience, firstPatience), cfg.QueueTimeout/2)
	return g.patience
}

func (k *Keeper) reportNoGap(d *dict) {
	g := &d.gap
	if g.since.IsZero() {
		g.since = time.Now()
	}
	if !g.isReported && time.Since(g.since) >= reportGapAfter {
		g.isReported = true
		k.log.Error("a session's memory gets no checkpoint, because its concurrent calls leave no gap", "session", d.id, "for", reportGapAfter)
	}
}
