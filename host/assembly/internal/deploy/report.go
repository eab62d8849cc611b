package deploy

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The record has to stay below replicated.MaxRecordValue. The node's log has the whole texts.
const (
	maxFailure  = 2000 // bytes of the reason why a version has failed
	maxRemark   = 400  // bytes of a warning, and of a node's error
	maxWarnings = 8
)

// report writes how far the node has come, and ends the rollout if that decides it. It writes all
// that the node knows each time, so a report that fails is made up for by the next.
func (r *Reconciler) report(ctx context.Context, step string) {
	if step == "" && r.mixed {
		step = "returning to the version in force"
	}
	err := r.record.update(ctx, func(s bundle.Rollout) error {
		self := s.Node(r.record.ID())
		if self == nil || s.Newest() == 0 {
			return nil
		}
		self.Runs, self.Prepared = r.runs.Number, r.attempt.number
		self.Error = names.Line(r.retry.why, maxRemark)
		if self.GetStep() != checkStep { // Only answerCheck ends that step.
			self.Step = step
		}
		if r.runs.IsWithheld() {
			self.Runs = 0
		}
		r.reportAttempt(s, self)
		s.Commit()
		return nil
	})
	if err != nil && ctx.Err() == nil {
		r.cfg.Logger.Debug("the other nodes aren't told yet how far this node's deploy is", "error", err)
	}
}

func (r *Reconciler) reportAttempt(s bundle.Rollout, self *bundle.Node) {
	v := s.UnderWay()
	if v == nil || v.GetNumber() != r.attempt.number {
		return
	}
	for _, text := range r.attempt.warnings {
		text = names.Line(r.cfg.Redact(relative(text, r.cfg.Store.code(v.GetBundle()))), maxRemark)
		if len(v.GetWarnings()) < maxWarnings && !slices.Contains(v.GetWarnings(), text) {
			v.Warnings = append(v.Warnings, text)
		}
	}
	for _, text := range r.attempt.losses { // They take the place of other warnings.
		text = names.Line(text, maxRemark)
		if !slices.Contains(v.GetWarnings(), text) {
			v.Warnings = slices.Insert(v.GetWarnings()[:min(len(v.GetWarnings()), maxWarnings-1)], 0, text)
		}
	}
	if r.attempt.failure != "" {
		s.Fail("on node " + self.GetName() + ": " + r.attempt.failure)
	}
}

func (r *Reconciler) announceEnds(s bundle.Rollout) {
	last := lastEnded(s)
	for _, v := range s.GetVersions() {
		if r.cfg.OnEnd != nil && r.ended < v.GetNumber() && v.GetNumber() <= last {
			r.cfg.OnEnd(v)
		}
	}
	r.ended = last
}

func lastEnded(s bundle.Rollout) uint64 {
	if s.GetRollout() != 0 {
		return s.GetRollout() - 1
	}
	return s.Newest()
}

// describe returns an error's text for the record. A long text loses its middle, since a traceback and
// an installer's output end with the cause.
func (r *Reconciler) describe(release Release, err error) string {
	text := err.Error()
	if e := errdefs.Of(err); e.Reason != errdefs.Internal {
		text = strings.TrimSuffix(e.Message+"; "+e.Hint, "; ")
		if e.Exception != nil {
			text += "\n" + e.Exception.Traceback
		}
	}
	text = strings.TrimSpace(r.cfg.Redact(relative(text, release.Dir)))
	if len(text) > maxFailure {
		text = text[:maxFailure/2] + " … " + text[len(text)-maxFailure/2:]
	}
	return strings.ToValidUTF8(text, "")
}

// relative writes the paths of a bundle's files as their author knows them.
func relative(text, dir string) string {
	if dir == "" {
		return text
	}
	return strings.ReplaceAll(text, dir+string(filepath.Separator), "")
}

// State returns the state as this node knows it, from memory; nil: nothing was ever deployed. A nil
// Reconciler has none.
func (r *Reconciler) State() *snakepitv1.DeployState {
	if r == nil {
		return nil
	}
	s, _, err := r.record.read()
	if err != nil || s.Newest() == 0 {
		return nil
	}
	return s.DeployState
}

// Summary is State without the versions that are neither in force nor under way.
func (r *Reconciler) Summary() *snakepitv1.DeployState {
	s := r.State()
	if s != nil {
		s.Versions = slices.DeleteFunc(s.GetVersions(), func(v *bundle.Version) bool {
			return v.GetNumber() != s.GetCurrent() && v.GetNumber() != s.GetRollout()
		})
	}
	return s
}

// Warnings has a sentence for each live node that can't run the version in force.
// Only with isWhole does it give their errors, which may quote the code.
func (r *Reconciler) Warnings(isWhole bool) (all []string) {
	s := bundle.Rollout{DeployState: r.State()}
	for _, n := range s.Live() {
		if n.GetError() == "" {
			continue
		}
		why := "the role operate shows why"
		if isWhole {
			why = n.GetError()
		}
		all = append(all, fmt.Sprintf("node %s can't run the deployed version %d: %s", n.GetName(), s.GetCurrent(), why))
	}
	return all
}
