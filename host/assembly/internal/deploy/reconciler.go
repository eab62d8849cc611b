package deploy

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/bundle"
)

// lookAgain is the time between two looks at the members, whose changes aren't announced.
const lookAgain = 500 * time.Millisecond

// Pools is what a host does with releases.
type Pools interface {
	// Inspect checks the configuration in a bundle's folder, and returns the sorted names of its pools.
	Inspect(dir string) ([]string, error)
	// Prepare builds the release's environments, and starts a worker on trial for each pool that would
	// change, which loads the pool's checkpoints. No call sees any of that.
	// It calls step, in its own goroutine, before each part.
	Prepare(ctx context.Context, r Release, step func(text string)) (warnings []string, err error)
	// Switch lets the host run the release, and blocks until the old workers are gone. After an error
	// the host may run a mixture, until a later Switch succeeds. It calls warn, in its own goroutine,
	// with the names of the sessions that lose calls; an empty text says nothing.
	Switch(ctx context.Context, r Release, warn func(text string)) error
}

// Config describes the node of a Reconciler.
type Config struct {
	Registry Registry
	Alone    string // the name of a host that is no node of a cluster; empty: it's a node
	Store    *Store
	Pools    Pools
	Runs     Release // what the host starts with
	Logger   hclog.Logger
	Redact   func(text string) string // hides secrets in the errors that other nodes and clients get
	// FailingPools lists the pools whose workers don't start, or keep crashing.
	FailingPools func() []string
	// OnEnd is called for each rollout that ends while Run runs; may be nil.
	OnEnd func(*bundle.Version)
}

// Reconciler does one node's part of each rollout, and brings the node to the version in force.
type Reconciler struct {
	cfg      Config
	record   record
	uploaded atomic.Bool // the store may have a bundle that no version names

	// Only Start and Run use the fields below. report copies them into the record.
	runs    Release
	mixed   bool // a switch has failed midway, so some workers may be of another release
	attempt attempt
	retry   retry
	tidied  goal
	ended   uint64 // the last version for which OnEnd needn't be called
}

// goal is the part of the state that tells the nodes what to do.
type goal struct{ current, rollout, newest uint64 }

func goalOf(s bundle.Rollout) goal { return goal{s.GetCurrent(), s.GetRollout(), s.Newest()} }

// NewReconciler starts nothing.
func NewReconciler(cfg Config) *Reconciler {
	r := &Reconciler{cfg: cfg, record: record{cfg.Registry, cfg.Alone}, runs: cfg.Runs}
	r.uploaded.Store(true) // The last process may have died during an upload.
	return r
}

// Start is for a host that has caught up with its registry, and has no workers yet. If the host has
// missed a deploy, Start fetches the bundle and calls load, so that the host never answers with outdated
// code. If that fails, or a rollout begins or ends meanwhile, load gets the release as withheld, and
// Run keeps trying.
func (r *Reconciler) Start(ctx context.Context, load func(context.Context, Release) error) error {
	s, _, err := r.record.read()
	if err != nil || r.runs.is(r.wanted(s)) {
		return err
	}
	var release Release
	r.whileGoalHolds(ctx, goalOf(s), func(ctx context.Context) { release, err = r.reach(ctx, s, r.wanted(s), load) })
	if err != nil {
		r.retryLater(release.Number, err)
		release = release.Withheld()
		if err := load(ctx, release); err != nil {
			return err
		}
	}
	r.runs = release
	r.mixed = r.cfg.Store.setRunning(release) != nil // Run writes it again, and reports the error.
	return ctx.Err()
}

// Run follows the record until ctx ends. The registry must have caught up, and the engine must run.
func (r *Reconciler) Run(ctx context.Context) {
	r.ended = lastEnded(bundle.Rollout{DeployState: r.State()})
	for ctx.Err() == nil {
		changed := r.record.Records().Changed(table)
		s, _, err := r.record.read()
		if err != nil {
			r.cfg.Logger.Error("this node doesn't follow deploys", "error", err)
			return
		}
		r.announceEnds(s)
		r.whileGoalHolds(ctx, goalOf(s), func(ctx context.Context) { r.act(ctx, s) })
		r.report(ctx, "")
		select {
		case <-changed:
		case <-time.After(lookAgain):
		case <-ctx.Done():
		}
	}
}

// MustGiveWay reports whether a host that runs a release has missed the version in force, which other
// nodes run. Any goroutine may call it, and r may be nil.
func (r *Reconciler) MustGiveWay(runs Release) bool {
	if r == nil {
		return false
	}
	s, _, err := r.record.read()
	return err == nil && runs.Number < s.GetCurrent() && r.shouldWithhold(s, s.InForce(), runs)
}

// wanted is the version that this node should run now.
func (r *Reconciler) wanted(s bundle.Rollout) *bundle.Version {
	if v := s.UnderWay(); v != nil && r.runs.is(v) {
		return v
	}
	return s.InForce()
}

// act takes the node's next step. A node that can't run the version in force still takes part in a
// rollout, which may bring the correction.
func (r *Reconciler) act(ctx context.Context, s bundle.Rollout) {
	wanted, next := r.wanted(s), s.UnderWay()
	isSettled := r.runs.is(wanted) && !r.mixed
	isAwaited := next != nil && !r.runs.is(next)
	hasTried := r.attempt.number == next.GetNumber()
	if isSettled {
		r.retry = retry{}
	}
	switch {
	case s.Node(r.record.ID()).GetStep() == checkStep:
		r.answerCheck(ctx, s)
	case isAwaited && hasTried && r.attempt.failure == "" && s.IsTurnOf(r.record.ID()):
		r.takeTurn(ctx, s)
	case isAwaited && hasTried && r.runs.IsWithheld(): // A build of the outgoing version would hold up its turn.
	case !isSettled && r.retry.isDue(wanted):
		r.catchUp(ctx, s, wanted)
	case isAwaited && !hasTried:
		r.prepare(ctx, s)
	case !r.mixed:
		r.tidy(ctx, s)
	}
}

// whileGoalHolds runs work, and cancels it when a rollout begins or ends.
func (r *Reconciler) whileGoalHolds(ctx context.Context, g goal, work func(context.Context)) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() {
		defer cancel()
		r.awaitOtherGoal(ctx, g)
	})
	work(ctx)
}

func (r *Reconciler) awaitOtherGoal(ctx context.Context, g goal) {
	for ctx.Err() == nil {
		changed := r.record.Records().Changed(table)
		if s, _, err := r.record.read(); err != nil || goalOf(s) != g {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}
