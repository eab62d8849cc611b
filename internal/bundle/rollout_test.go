package bundle_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func threeNodes() bundle.Rollout {
	return bundle.Rollout{DeployState: &snakepitv1.DeployState{Nodes: []*bundle.Node{{Id: "a"}, {Id: "b"}, {Id: "c"}}}}
}

func deploy(t *testing.T, s bundle.Rollout, hash string) *bundle.Version {
	t.Helper()
	v, err := s.Deploy(hash, []string{"ml"})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func finish(s bundle.Rollout) {
	for _, n := range s.GetNodes() {
		n.Runs = s.GetRollout()
	}
	s.Commit()
}

func TestNodesSwitchInTurnOnceAllHaveTriedTheVersion(t *testing.T) {
	t.Parallel()
	s := threeNodes()
	deploy(t, s, "x")
	for i, step := range []struct {
		change  func()
		turn    string
		current uint64
	}{
		{func() { s.Node("a").Prepared, s.Node("b").Prepared = 1, 1 }, "", 0},
		{func() { s.Node("c").Prepared = 1 }, "a", 0},
		{func() { s.Node("a").Runs = 1 }, "b", 0},
		{func() { s.Node("b").Down = true }, "c", 0},
		{func() { s.Node("c").Runs = 1 }, "", 1},
	} {
		step.change()
		s.Commit()
		turn := strings.Join(slices.DeleteFunc([]string{"a", "b", "c"}, func(id string) bool { return !s.IsTurnOf(id) }), "")
		if turn != step.turn || s.GetCurrent() != step.current {
			t.Errorf("step %d: turn %q and version %d, want %q and %d", i, turn, s.GetCurrent(), step.turn, step.current)
		}
	}
}

func TestSecondDeployJoinsTheSameBundleAndIsRefusedWithAnother(t *testing.T) {
	t.Parallel()
	s := threeNodes()
	first := deploy(t, s, "x")
	if _, err := s.Deploy("y", []string{"ml"}); errdefs.ReasonOf(err) != errdefs.Conflict || deploy(t, s, "x") != first {
		t.Errorf("%v, %v", err, s)
	}
}

func TestRollbacksWalkBackPastFailedVersions(t *testing.T) {
	t.Parallel()
	s := threeNodes()
	for _, hash := range []string{"x", "y", "z"} {
		deploy(t, s, hash)
		finish(s)
		deploy(t, s, "broken")
		s.Fail("no")
	}
	for _, want := range []string{"y", "x", ""} {
		if v, err := s.RollBack(0); err != nil || v.GetBundle() != want {
			t.Fatalf("%v, %v; want bundle %q", v, err, want)
		}
		if v, err := s.RollBack(0); err != nil || v != s.UnderWay() {
			t.Fatalf("the repeated command gives %v, %v", v, err)
		}
		finish(s)
	}
	for _, number := range []uint64{0, 2, 99} {
		if v, err := s.RollBack(number); err == nil {
			t.Errorf("a rollback to %d gives %v", number, v)
		}
	}
}

func TestHistoryFitsItsRecordAndKeepsWhatARollbackNeeds(t *testing.T) {
	t.Parallel()
	s := threeNodes()
	for i := range 200 {
		deploy(t, s, strconv.Itoa(i))
		if i < 2 {
			finish(s)
		} else {
			s.Fail(strings.Repeat("e", 2000))
		}
		s.Trim()
	}
	if size := proto.Size(s.DeployState); size > replicated.MaxRecordValue || !slices.Equal(s.Kept(), []string{"1", "0", "199", "198"}) {
		t.Errorf("%d bytes, and the bundles %v", size, s.Kept())
	}
}

func TestRollbackFollowsACancelOnlyWhileNodesReturnFromIt(t *testing.T) {
	t.Parallel()
	for runs, want := range map[uint64]string{3: "c", 0: "a"} {
		s := bundle.Rollout{DeployState: &snakepitv1.DeployState{Current: 2, Nodes: []*bundle.Node{{Id: "n", Runs: runs}}}}
		s.Versions = []*bundle.Version{
			{Number: 1, Bundle: "a", Outcome: bundle.Done},
			{Number: 2, Bundle: "b", Outcome: bundle.Done, Previous: 1},
			{Number: 3, Bundle: "c", Outcome: bundle.Cancelled},
		}
		if v, err := s.RollBack(0); err != nil || v.GetBundle() != want {
			t.Errorf("with a node on version %d: %v, %v", runs, v, err)
		}
	}
}
