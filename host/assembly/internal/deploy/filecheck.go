package deploy

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/names"
)

const (
	// checkStep in a node's report asks that node to check its files. Clients wait until no node has a step.
	// Nodes compare the text, so it must not change.
	checkStep = "checking its files"
	// filesWarning begins each warning that a check gives.
	filesWarning = "the bundle's files on node "
	// maxChanged is how many bytes of a warning the names of files may take.
	maxChanged = 160
)

// deployOrCheck is s.Deploy. If that has nothing to roll out, it asks the live nodes to check their files.
func deployOrCheck(s bundle.Rollout, hash string, pools []string) (*bundle.Version, error) {
	for _, n := range s.GetNodes() {
		if n.GetStep() == checkStep { // A node that only checks isn't behind.
			n.Step = ""
		}
	}
	v, err := s.Deploy(hash, pools)
	if err != nil || v.GetOutcome() != bundle.Done {
		return v, err
	}
	v.Warnings = slices.DeleteFunc(v.GetWarnings(), func(text string) bool { return strings.HasPrefix(text, filesWarning) })
	for _, n := range s.Live() {
		n.Step = checkStep
	}
	return v, nil
}

// answerCheck adds what checkFiles finds to the warnings of the version in force.
func (r *Reconciler) answerCheck(ctx context.Context, s bundle.Rollout) {
	v := s.InForce()
	warnings := r.checkFiles(ctx, s, v)
	for _, pool := range r.cfg.FailingPools() {
		if slices.Contains(v.GetPools(), pool) {
			warnings = append(warnings, filesWarning+s.Node(r.record.ID()).GetName()+" keep no worker running in pool "+pool+": `snakepit pools` there says why")
		}
	}
	_ = r.record.update(ctx, func(s bundle.Rollout) error { // After an error the step stays, and the node checks again.
		self, now := s.Node(r.record.ID()), s.Version(v.GetNumber())
		if self.GetStep() != checkStep {
			return nil
		}
		self.Step = ""
		if now != nil {
			all := slices.Concat(warnings, now.GetWarnings())
			now.Warnings = all[:min(len(all), maxWarnings)]
		}
		return nil
	})
}

// checkFiles puts back the missing code of v's bundle, if the node runs it, and warns of changed files.
// Those stay, since a worker may have them open.
func (r *Reconciler) checkFiles(ctx context.Context, s bundle.Rollout, v *bundle.Version) (warnings []string) {
	if v.GetBundle() == "" || v.GetBundle() != r.runs.Bundle {
		return nil
	}
	changed, err := r.changedFiles(ctx, s, v)
	text := filesWarning + s.Node(r.record.ID()).GetName()
	switch {
	case err != nil:
		text += " can't be checked: " + r.describe(r.runs, err)
	case len(changed) > 0:
		text += fmt.Sprintf(" have changed: %s; they stay, since workers may use them: to restore them, deploy the folder with any change, such as a new file",
			names.Line(strings.Join(changed, ", "), maxChanged))
	default:
		return nil
	}
	return []string{names.Line(text, maxRemark)}
}

// changedFiles lists the files that differ once the missing code is back.
func (r *Reconciler) changedFiles(ctx context.Context, s bundle.Rollout, v *bundle.Version) (changed []string, err error) {
	compare := func(archive io.ReadSeeker, dir string, built []string) (err error) {
		if err := bundle.RestoreMissing(archive, dir); err != nil {
			return err
		}
		changed, err = bundle.Changed(archive, dir, built)
		return err
	}
	store := r.cfg.Store
	if err := store.withArchive(r.runs, compare); err == nil || store.canRestore(v.GetBundle()) {
		return changed, err
	}
	if _, err := r.fetchFromPeers(ctx, s, v); err != nil {
		return nil, err
	}
	err = store.withArchive(r.runs, compare)
	return changed, err
}
