package storedjobs

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// sessionWait is how long the end of a session waits for the store. The jobs that it leaves end when they are due.
const sessionWait = 5 * time.Second

// EndSession implements jobs.Stored.
func (l *Layer) EndSession(ctx context.Context, id driver.SessionID) {
	if !l.isUsed.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sessionWait)
	defer cancel()
	if store, err := l.open(ctx); err == nil {
		_, _ = store.CancelAll(ctx, jobstore.Filter{Session: string(id)}, errdefs.New(errdefs.Cancelled, "the job's session was closed"))
	}
}

// HasDueJob implements jobs.Stored.
func (l *Layer) HasDueJob(ctx context.Context, id driver.SessionID) bool {
	store := l.store.Load()
	if store == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, sessionWait)
	defer cancel()
	for _, state := range []jobwire.State{jobwire.Queued, jobwire.Running} { // A running job may not have reached its session yet.
		first, err := (*store).List(ctx, jobstore.Filter{Session: string(id), State: state}, "", 1)
		if err == nil && len(first.Jobs) > 0 && l.since(jobwire.Time(first.Jobs[0].Due)) >= 0 {
			return true
		}
	}
	return false
}

// MayHaveJob implements jobs.Stored.
func (l *Layer) MayHaveJob(ctx context.Context, id driver.SessionID) bool {
	store := l.store.Load()
	if store == nil {
		return l.hasStore()
	}
	ctx, cancel := context.WithTimeout(ctx, sessionWait)
	defer cancel()
	for _, state := range []jobwire.State{jobwire.Queued, jobwire.Running} {
		first, err := (*store).List(ctx, jobstore.Filter{Session: string(id), State: state}, "", 1)
		if err != nil || len(first.Jobs) > 0 {
			return true
		}
	}
	return false
}

// isWithdrawn looks at a job again that has its session's turn. The call before it may have replaced it.
func (l *Layer) isWithdrawn(ctx context.Context, id string) bool {
	store := l.store.Load()
	if store == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return (*store).IsWithdrawn(ctx, jobs.AttemptOf(id))
}

// checkSession keeps a job from opening its session anew, and from running in a later session with the same id.
func (l *Layer) checkSession(ctx context.Context, r *driver.Request, call storedCall) error {
	if r.Session == "" || r.Pool == "" {
		return nil
	}
	record, err := l.lookups.Session(ctx, r.Session)
	r.MustExist = r.MustExist || call.Opened != 0 || err == nil
	if err == nil && call.Opened != 0 && jobwire.Micros(record.OpenedAt) != call.Opened {
		return errdefs.New(errdefs.SessionNotFound, "the job hasn't run: its session has ended, and a later one has that id")
	}
	return nil
}

// bindSession ties a job to its session as that is now, and notes how long the session lives.
func (l *Layer) bindSession(ctx context.Context, n *jobstore.New, call *storedCall, target jobs.Target) error {
	id := driver.SessionID(call.Call.Session)
	ttl := sessions.Terms{TTL: target.SessionTTL, KeepsData: target.KeepsData}.For(id).WithData() // The job itself is data.
	record, err := l.lookups.Session(ctx, id)
	switch {
	case isGone(err) && !call.Call.MustExist:
		n.SessionTTL, n.SessionLeft = ttl, ttl
		return nil
	case err != nil:
		return err
	}
	if !target.IsHere {
		ttl = sessions.RecordedTerms(record).WithData()
	}
	call.Opened, n.SessionTTL, n.SessionLeft = jobwire.Micros(record.OpenedAt), ttl, ttl
	return nil
}

// noteSessionLeft tells a job for later how long its session has left.
func (l *Layer) noteSessionLeft(ctx context.Context, n *jobstore.New) {
	if isForLater := n.Plan.At != 0 || n.Plan.After > 0 || n.Plan.Cron != ""; !isForLater || n.SessionTTL == 0 {
		return
	}
	d, err := l.cfg.Engine.SessionDetails(ctx, driver.SessionID(n.Plan.Session))
	if err == nil && !d.ExpiresAt.IsZero() { // A session in a call has its whole TTL.
		n.SessionLeft = max(time.Until(d.ExpiresAt), 0)
	}
}

// repeatAcrossMove gives a job the digest of the stored job with its id, if the two differ only by a move of their session to
// another pool.
func (l *Layer) repeatAcrossMove(ctx context.Context, n *jobstore.New, call driver.Request) {
	store := l.store.Load()
	record, err := l.lookups.Session(ctx, call.Session)
	if store == nil || err != nil || len(record.FormerPools) == 0 || n.Plan.Replace {
		return
	}
	stored, err := (*store).Get(ctx, n.ID)
	call.Pool = stored.Pool
	if err == nil && callids.Digest(call) == stored.Digest {
		n.Digest = stored.Digest
	}
}

func isGone(err error) bool {
	reason := errdefs.ReasonOf(err)
	return reason == errdefs.SessionNotFound || reason == errdefs.SessionExpired
}
