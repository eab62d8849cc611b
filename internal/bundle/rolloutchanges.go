package bundle

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	maxVersions = 50
	// maxHistory bounds the bytes of the versions. The rest of the record is for the nodes' reports.
	maxHistory = replicated.MaxRecordValue / 2
	// maxPools keeps the three versions that Trim never drops within maxHistory.
	maxPools = 64
)

// Deploy begins the rollout of a bundle. If the same bundle is being rolled out, or all live nodes run
// it, Deploy returns that version and changes nothing. So a client can repeat its request.
func (s Rollout) Deploy(bundle string, pools []string) (*Version, error) {
	if len(pools) > maxPools {
		return nil, errdefs.New(errdefs.InvalidConfig, "the folder has %d pools, and at most %d can be deployed", len(pools), maxPools)
	}
	isSame := func(v *Version) bool { return v.GetBundle() == bundle && slices.Equal(v.GetPools(), pools) }
	switch {
	case isSame(s.UnderWay()):
		return s.UnderWay(), nil
	case s.GetRollout() == 0 && isSame(s.InForce()) && len(s.Behind(s.GetCurrent())) == 0:
		return s.InForce(), nil
	case isSame(s.InForce()): // It repairs nodes, and a rollback should still lead to other code.
		return s.begin(&Version{Action: "deploy", Bundle: bundle, Pools: pools, Previous: s.InForce().GetPrevious()})
	}
	return s.begin(&Version{Action: "deploy", Bundle: bundle, Pools: pools, Previous: s.GetCurrent()})
}

// RollBack begins the rollout of an earlier version's content. Without a number it undoes the last
// change: it cancels a rollout, or else returns to the version before the version in force.
func (s Rollout) RollBack(number uint64) (*Version, error) {
	if v := s.rollingBack(); v != nil && number == 0 {
		return v, nil
	}
	if v := s.UnderWay(); v != nil && (number == 0 || number == s.GetCurrent()) {
		s.end(Cancelled)
		return v, nil
	}
	number = cmp.Or(number, s.InForce().GetPrevious())
	if err := s.checkRollBack(number); err != nil {
		err.Hint = "`snakepit deploy history` lists the versions, and `snakepit deploy FOLDER` brings any code"
		return nil, err
	}
	to := s.Version(number)
	return s.begin(&Version{Action: "rollback", Bundle: to.GetBundle(), Pools: to.GetPools(), Previous: to.GetPrevious()})
}

// rollingBack returns the version of a rollback that the nodes haven't finished; nil: there is none. An
// operator who repeats the command means that rollback.
func (s Rollout) rollingBack() *Version {
	v := s.Version(s.Newest())
	isRolling := v.GetOutcome() == Rolling && v.GetAction() == "rollback"
	isReturning := func(n *Node) bool {
		return n.GetError() == "" && (n.GetRuns() == v.GetNumber() || n.GetPrepared() == v.GetNumber())
	}
	if isRolling || v.GetOutcome() == Cancelled && slices.ContainsFunc(s.Behind(s.GetCurrent()), isReturning) {
		return v
	}
	return nil
}

// IsSettling reports whether a live node is on its way to the version in force, and hasn't failed at that.
func (s Rollout) IsSettling() bool {
	return slices.ContainsFunc(s.Behind(s.GetCurrent()), func(n *Node) bool { return n.GetError() == "" })
}

func (s Rollout) checkRollBack(number uint64) *errdefs.Error {
	to := s.Version(number)
	switch {
	case number == 0 && s.InForce().GetBundle() == "":
		return errdefs.New(errdefs.Conflict, "there is no earlier version to return to")
	case number == 0:
		return nil
	case to == nil:
		return errdefs.New(errdefs.InvalidArguments, "the history has no version %d", number)
	case to.GetOutcome() != Done:
		return errdefs.New(errdefs.InvalidArguments, "version %d has never been in force: its outcome is %s", number, to.GetOutcome())
	case to.GetBundle() != "" && !slices.Contains(s.Kept(), to.GetBundle()):
		return errdefs.New(errdefs.InvalidArguments, "the nodes keep the last %d bundles, and that of version %d is gone", keptBundles, number)
	}
	return nil
}

// Remove begins the rollout of a version without the named pools; without any if none is named.
func (s Rollout) Remove(pools []string) (*Version, error) {
	if err := s.checkIdle(); err != nil {
		return nil, err
	}
	deployed := s.InForce().GetPools()
	if len(deployed) == 0 {
		return nil, errdefs.New(errdefs.PoolNotFound, "no pool is deployed")
	}
	for _, name := range pools {
		if !slices.Contains(deployed, name) {
			return nil, errdefs.New(errdefs.PoolNotFound, "no pool %q is deployed; there are: %s", names.Cut(name), strings.Join(deployed, ", "))
		}
	}
	v := &Version{Action: "remove", Previous: s.GetCurrent()}
	v.Pools = slices.DeleteFunc(slices.Clone(deployed), func(name string) bool { return len(pools) == 0 || slices.Contains(pools, name) })
	if len(v.GetPools()) > 0 {
		v.Bundle = s.InForce().GetBundle()
	}
	return s.begin(v)
}

// Fail ends the rollout under way. The nodes that have switched return to the version in force.
func (s Rollout) Fail(why string) {
	s.UnderWay().Error = why
	s.end(Failed)
}

// Commit puts the version under way in force, if all live nodes run it.
func (s Rollout) Commit() {
	if s.GetRollout() != 0 && len(s.Live()) > 0 && len(s.Behind(s.GetRollout())) == 0 {
		s.Current = s.GetRollout()
		s.end(Done)
	}
}

// Trim drops the oldest versions that the record has no room for.
func (s Rollout) Trim() {
	needed := []uint64{s.GetCurrent(), s.InForce().GetPrevious(), s.Newest()}
	for len(s.GetVersions()) > maxVersions || proto.Size(s.DeployState) > maxHistory {
		i := slices.IndexFunc(s.GetVersions(), func(v *Version) bool { return !slices.Contains(needed, v.GetNumber()) })
		if i < 0 {
			return
		}
		s.Versions = slices.Delete(s.GetVersions(), i, i+1)
	}
}

func (s Rollout) checkIdle() error {
	v := s.UnderWay()
	if v == nil {
		return nil
	}
	e := errdefs.New(errdefs.Conflict, "version %d, by %s, is being rolled out, so this request has changed nothing", v.GetNumber(), v.GetBy())
	e.Hint = "try again when `snakepit deploy history` shows its end"
	if v.GetAction() != "rollback" {
		e.Hint += ", or cancel it with `snakepit deploy --rollback`"
	}
	return e
}

func (s Rollout) begin(v *Version) (*Version, error) {
	if err := s.checkIdle(); err != nil {
		return nil, err
	}
	v.Number, v.Outcome = s.Newest()+1, Rolling
	s.Versions = append(s.Versions, v)
	s.Rollout = v.GetNumber()
	return v, nil
}

func (s Rollout) end(outcome string) {
	s.UnderWay().Outcome = outcome
	s.Rollout = 0
}
