package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/bundle"
)

const (
	// prepareWait bounds a node's fetch, builds and trials, so that a hung installer ends its rollout.
	prepareWait = time.Hour
	// catchUpWait is how long a rollout waits for a node that is on its way to the version before.
	catchUpWait = time.Minute

	minRetry = time.Second
	maxRetry = time.Minute
)

// attempt is this node's part in one rollout, from the end of its preparation.
type attempt struct {
	number   uint64
	warnings []string
	losses   []string // the warnings of its switch
	failure  string   // empty: none
}

// retry says when a node tries again to reach the version that it should run.
type retry struct {
	number uint64
	why    string
	pause  time.Duration
	at     time.Time
}

func (t retry) isDue(v *bundle.Version) bool {
	return t.number != v.GetNumber() || !time.Now().Before(t.at)
}

// prepare fetches, builds and tries the version under way.
func (r *Reconciler) prepare(ctx context.Context, s bundle.Rollout) {
	bounded, cancel := context.WithTimeout(ctx, prepareWait)
	defer cancel()
	v := s.UnderWay()
	if r.cfg.Store.release(v).IsWithheld() {
		r.report(ctx, "fetching the bundle")
	}
	var drift, warnings []string
	release, err := r.fetchPatiently(bounded, s, v)
	if err == nil {
		drift = r.checkFiles(bounded, s, v)
		warnings, err = r.cfg.Pools.Prepare(bounded, release, func(step string) { r.report(ctx, step) })
	}
	if bounded.Err() != nil {
		err = fmt.Errorf("the version wasn't built and tried within %s", prepareWait)
	}
	if ctx.Err() == nil {
		r.attempt = attempt{number: v.GetNumber(), warnings: slices.Concat(drift, warnings)}
		r.failRollout(release, err)
	}
}

// takeTurn switches to the version under way.
func (r *Reconciler) takeTurn(ctx context.Context, s bundle.Rollout) {
	release, err := r.fetch(ctx, s, s.UnderWay())
	if err == nil {
		err = r.switchTo(ctx, release)
	}
	if ctx.Err() == nil {
		r.failRollout(release, err)
	}
}

// failRollout does nothing if err is nil.
func (r *Reconciler) failRollout(release Release, err error) {
	if err != nil {
		r.attempt.failure = r.describe(release, err)
		r.cfg.Logger.Error("a deployed version doesn't start, so the former version stays", "version", release.Number, "error", err)
	}
}

// catchUp switches to a version whose rollout the node has missed, or returns to it after a failed rollout.
func (r *Reconciler) catchUp(ctx context.Context, s bundle.Rollout, v *bundle.Version) {
	hasMissed := r.runs.Number < v.GetNumber()
	release, err := r.reach(ctx, s, v, func(ctx context.Context, release Release) error {
		if hasMissed && r.shouldWithhold(s, v, r.runs) {
			if err := r.withholdUntilBuilt(ctx, release); err != nil {
				return err
			}
		}
		return r.switchTo(ctx, release)
	})
	switch {
	case err == nil:
	case ctx.Err() != nil: // A rollout that has just begun goes first.
		r.retry.number, r.retry.at = v.GetNumber(), time.Now().Add(minRetry)
	default:
		if r.shouldWithhold(s, v, r.runs) {
			err = errors.Join(err, r.switchTo(ctx, release.Withheld()))
		}
		r.retryLater(v.GetNumber(), err)
	}
}

// withholdUntilBuilt leaves the calls of a release's pools to other nodes. It restores the release's
// files first, since the host keeps the files of a bundle that it has switched to.
func (r *Reconciler) withholdUntilBuilt(ctx context.Context, release Release) error {
	if err := r.cfg.Store.restore(release); err != nil {
		return err
	}
	return r.switchTo(ctx, release.Withheld())
}

// reach fetches a version and passes it to run. It's bounded, since a build may hang, and the rollout
// that would correct it waits for this node.
func (r *Reconciler) reach(ctx context.Context, s bundle.Rollout, v *bundle.Version, run func(context.Context, Release) error) (Release, error) {
	limit := prepareWait
	if s.UnderWay() != nil {
		limit = catchUpWait
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	release, err := r.fetch(ctx, s, v)
	release.ProtectsSessions = false // Only a rollout can be refused.
	if err == nil {
		err = run(ctx, release)
	}
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("the version wasn't built and started within %s", limit)
	}
	return release, err
}

// shouldWithhold reports whether this node answers with other code than that of v, although it
// could forward its calls to a node that runs v. If no node does, other code is better than none.
func (r *Reconciler) shouldWithhold(s bundle.Rollout, v *bundle.Version, runs Release) bool {
	if v.GetBundle() == "" || runs.Bundle == v.GetBundle() {
		return false
	}
	return slices.ContainsFunc(s.Live(), func(n *bundle.Node) bool {
		return n.GetId() != r.record.ID() && n.GetRuns() == v.GetNumber() && n.GetError() == ""
	})
}

func (r *Reconciler) retryLater(number uint64, err error) {
	pause := min(max(2*r.retry.pause, minRetry), maxRetry)
	r.retry = retry{number: number, why: r.describe(Release{}, err), pause: pause, at: time.Now().Add(pause)}
	r.cfg.Logger.Error("this node can't run the deployed version", "version", number, "next_try", pause, "error", err)
}

func (r *Reconciler) switchTo(ctx context.Context, release Release) error {
	r.report(ctx, fmt.Sprintf("switching to version %d, and letting running calls end", release.Number))
	r.mixed = true
	if err := r.cfg.Pools.Switch(ctx, release, r.noteLoss); err != nil {
		return err
	}
	if err := r.cfg.Store.setRunning(release); err != nil {
		return err
	}
	r.runs, r.retry = release, retry{}
	r.mixed = false
	if release.IsWithheld() {
		r.cfg.Logger.Warn("this node forwards the calls of the deployed pools", "version", release.Number, "pools", release.Pools)
		return nil
	}
	r.cfg.Logger.Info("this node runs another deployed version", "version", release.Number, "bundle", release.Bundle, "pools", release.Pools)
	return nil
}

func (r *Reconciler) noteLoss(text string) {
	if text != "" && len(r.attempt.losses) < maxWarnings {
		r.attempt.losses = append(r.attempt.losses, text)
	}
}

// tidy removes old bundles. It also fetches the bundle that a rollback would need, which would
// otherwise be lost when all nodes are replaced in turn.
func (r *Reconciler) tidy(ctx context.Context, s bundle.Rollout) {
	if r.tidied == goalOf(s) && !r.uploaded.Load() {
		return
	}
	if r.prune() {
		r.tidied = goalOf(s)
		_, _ = r.fetch(ctx, s, s.Version(s.InForce().GetPrevious())) // a rollback tries again, and reports the error
	}
}

// prune reports false if an upload is under way.
func (r *Reconciler) prune() bool {
	store := r.cfg.Store
	if !store.uploads.TryLock() {
		return false
	}
	defer store.uploads.Unlock()
	r.uploaded.Store(false)
	s, _, err := r.record.read() // An upload may have ended since the last read.
	if err == nil {
		err = store.prune(append(s.Kept(), r.runs.Bundle))
	}
	if err != nil {
		r.cfg.Logger.Warn("old bundles can't be removed", "error", err)
	}
	return true
}
