package bundle

import (
	"slices"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The outcomes of a version.
const (
	Rolling   = "rolling"
	Done      = "done"
	Failed    = "failed"
	Cancelled = "cancelled"
)

// keptBundles is the number of bundles that nodes keep for rollbacks.
const keptBundles = 5

// Version is one change of the deployed pools. Nil is version 0, in which nothing is deployed.
type Version = snakepitv1.DeployVersion

// Node is how far a node has come.
type Node = snakepitv1.DeployNode

// Rollout is what the nodes should run, and what they do run.
type Rollout struct{ *snakepitv1.DeployState }

// Version finds a version; nil: the history lacks it.
func (s Rollout) Version(number uint64) *Version {
	for _, v := range s.GetVersions() {
		if v.GetNumber() == number {
			return v
		}
	}
	return nil
}

// InForce is the last version that has reached all live nodes.
func (s Rollout) InForce() *Version { return s.Version(s.GetCurrent()) }

// UnderWay is the version that is being rolled out; nil: there is none.
func (s Rollout) UnderWay() *Version { return s.Version(s.GetRollout()) }

// Newest is the highest number of a version.
func (s Rollout) Newest() (number uint64) {
	for _, v := range s.GetVersions() {
		number = max(number, v.GetNumber())
	}
	return number
}

// Node finds a node; nil: it's no member.
func (s Rollout) Node(id string) *Node {
	for _, n := range s.GetNodes() {
		if n.GetId() == id {
			return n
		}
	}
	return nil
}

// Live lists the nodes that a rollout waits for.
func (s Rollout) Live() []*Node {
	return slices.DeleteFunc(slices.Clone(s.GetNodes()), (*Node).GetDown)
}

// Behind lists the live nodes that don't run a version, or not only that version.
func (s Rollout) Behind(number uint64) []*Node {
	return slices.DeleteFunc(s.Live(), func(n *Node) bool {
		return n.GetRuns() == number && n.GetStep() == "" && n.GetError() == ""
	})
}

// IsTurnOf reports whether a node should switch to the version under way now. No node switches before
// all live nodes have tried the version. Then they switch in their order.
func (s Rollout) IsTurnOf(id string) bool {
	behind := s.Behind(s.GetRollout())
	if s.GetRollout() == 0 || len(behind) == 0 {
		return false
	}
	isUnprepared := func(n *Node) bool { return n.GetPrepared() != s.GetRollout() }
	return behind[0].GetId() == id && !slices.ContainsFunc(behind, isUnprepared)
}

// Kept lists the bundles that nodes keep.
func (s Rollout) Kept() (bundles []string) {
	keep := func(v *Version) {
		if v.GetBundle() != "" && !slices.Contains(bundles, v.GetBundle()) {
			bundles = append(bundles, v.GetBundle())
		}
	}
	for _, v := range slices.Backward(s.GetVersions()) {
		if v.GetOutcome() == Done && len(bundles) < keptBundles {
			keep(v)
		}
	}
	keep(s.Version(s.InForce().GetPrevious()))
	keep(s.Version(s.Newest()))
	keep(s.Version(s.Newest() - 1)) // If it has failed, its correction probably needs the same environment.
	return bundles
}
