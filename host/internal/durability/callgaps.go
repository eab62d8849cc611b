package durability

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// firstPatience is how long a checkpoint first holds a concurrent session's calls back.
	firstPatience = 250 * time.Millisecond
	// reportGapAfter is how long a concurrent session may have no gap between its calls before the log says so.
	reportGapAfter = time.Minute
)

// gapSearch is the search for a moment at which no call of a concurrent session runs. The dict's job owns it.
type gapSearch struct {
	since      time.Time     // of the first wait in vain; zero: the last wait has found a gap
	patience   time.Duration // of the last wait
	outlasting []*pool.Grant // the calls that have outlasted that wait
	isReported bool
}

// saveInGap begins a checkpoint that no caller waits for, right after the call in the slot ended. The caller
// has set hasJob.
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

// isHopeless reports whether a call still runs that has outlasted the last wait. Another wait would most
// likely hold the session's calls back in vain.
func (g *gapSearch) isHopeless(s Session, ended *pool.Grant) bool {
	if len(g.outlasting) == 0 {
		return false
	}
	return slices.ContainsFunc(s.Grants(), func(running *pool.Grant) bool { return running != ended && slices.Contains(g.outlasting, running) })
}

// nextPatience doubles with each wait in vain, and stays well below the time for which calls may wait.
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
